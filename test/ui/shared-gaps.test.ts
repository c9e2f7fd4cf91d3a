import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

test('no view decides by itself whether a response is filtered or cut short', () => {
  const cwd = join(import.meta.dirname, '../../ui')
  const deciding = globSync('**/*.tsx', { cwd }).filter((file) =>
    /\.isFiltered|Filtered-By-ACLs|length [<>=]+ limit\b/.test(readFileSync(join(cwd, file), 'utf8')),
  )
  expect(deciding).toEqual([])
})
