/** The sidebar follows the manual's index, so a new page needs no entry here. */
import { pages, read, siteLink } from './pages.ts'

interface Group {
  readonly text: string
  readonly collapsed: boolean
  readonly items: readonly { readonly text: string; readonly link: string }[]
}

const index = 'docs/README.md'

function indexGroup(section: string, at: number): Group {
  const items = [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].flatMap(([, text = '', href = '']) => {
    const link = siteLink(index, href, undefined)
    return typeof link === 'string' ? { text, link } : []
  })
  return { text: section.split('\n')[0] ?? '', collapsed: at > 0, items }
}

function groupOfPages(text: string, pattern: RegExp): Group {
  const items = pages
    .filter((page) => pattern.test(page))
    .map((page) => ({ text: /^# (.*)/m.exec(read(page))?.[1] ?? page, link: `/${page}` }))
  return { text, collapsed: true, items }
}

export const sidebar: readonly Group[] = [
  ...read(index).split(/^##+ /m).slice(1).map(indexGroup),
  groupOfPages('API reference', /^docs\/api\//),
  groupOfPages('中文', /zh-CN/),
]
