/** The command, as a developer runs it. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { lastRelease } from '../support/old-release.ts'

function simulate(...flags: string[]): Promise<{ code: unknown; output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [join(import.meta.dirname, 'main.ts'), ...flags], (error, out, errors) =>
      resolve({ code: error?.code ?? 0, output: out + errors }),
    ),
  )
}

test('a search reports what it has exercised', { tags: 'full', timeout: 120_000 }, async () => {
  const { code, output } = await simulate('--from=4', '--runs=1', '--workers=1')
  expect(output).toMatch(/Pairs that overlapped: [1-9]\d* of/)
  expect(output).toMatch(/health of instances otherwise: \d+ % of [1-9]/)
  expect(output).toContain('Abandoned runs: 0')
  expect(output).toMatch(/1 runs, .* 0 unexpected failures/)
  expect(code).toBe(0)
})

test(
  'a comparison tells the story of a plan that got worse',
  { tags: 'full', timeout: 300_000 },
  async () => {
    const name = 'watches-silent-after-restore'
    const plan = join(import.meta.dirname, `mutations/${name}.json`)
    const { code, output } = await simulate('--compare', `--plan=${plan}`, `--mutation=${name}`)
    expect(output).toMatch(
      new RegExp(`=== On ${lastRelease}\n[^]*the receiver hears[^]*=== On the current code\n`),
    )
    expect(output.match(/^.*WORSE$/gm)).toEqual([expect.stringContaining('outage without a page')])
    expect(code).toBe(1)
  },
)

test.each([
  ['--seed=x', '--seed=x is not valid; give a whole number above 0'],
  ['--mutation=none', '--mutation=none is not valid; give one of '],
  ['--plan=missing.json', '--plan=missing.json is no plan'],
  ['--keep=1', '--keep needs --seed'],
  ['--plan=any.json --seed=2 --keep=1', '--keep does not work with --plan'],
  ['--compare --shrink', '--shrink does not work with --compare'],
  ['--fast', "Unknown option '--fast'"],
])('%s is refused', async (flag, message) => {
  expect(await simulate(...flag.split(' '))).toEqual({ code: 2, output: expect.stringContaining(message) })
})
