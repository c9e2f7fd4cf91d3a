/** The pages of the English manual. */
import { globSync } from 'node:fs'
import { read, root } from '../../scripts/site/pages.ts'

/** `architecture.md` belongs to the design notes. */
export const manualPages: readonly string[] = globSync('docs/**/*.md', { cwd: root })
  .filter((page) => !page.startsWith('docs/zh-CN/') && page !== 'docs/architecture.md')
  .toSorted()

const reference =
  /^docs\/(?:api\/.*|benchmarks|cli|conditions|configuration|endpoints|errors|limits|metrics)\.md$/

/** The pages that people write, and others read from top to bottom. */
export const guides: readonly string[] = ['README.md', ...manualPages.filter((page) => !reference.test(page))]

export const withoutCodeBlocks = (page: string): string => read(page).replaceAll(/^ *```[^]*?^ *```$/gm, '')
