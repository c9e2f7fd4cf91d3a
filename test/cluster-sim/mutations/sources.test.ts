/** The planted bugs run only before a release, which is too late to learn that a change has outdated one. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { leaks } from '../../model/namespaces/leaks.ts'
import { mutations } from '../mutations.ts'

test.each(Object.entries({ ...mutations, ...leaks }))(
  'the planted bug %s fits the sources',
  (_, { file, find }) => {
    const source = readFileSync(join(import.meta.dirname, '../../..', file), 'utf8')
    expect(source.split(find).length - 1, `occurrences in ${file} of: ${find}`).toBe(1)
  },
)
