import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { runWith } from './fake-environment.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-validate-'))
afterAll(() => rmSync(folder, { recursive: true }))

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

const good = 'data_dir = "/data" bind_addr = "127.0.0.1"'

test('valid files succeed, and -quiet prints nothing', async () => {
  const file = write('good.hcl', good)
  expect(await runWith(['validate', file])).toEqual({
    code: 0,
    stdout: 'Configuration is valid!\n',
    stderr: '',
  })
  expect(await runWith(['validate', '-quiet', file])).toEqual({ code: 0, stdout: '', stderr: '' })
})

test('all mistakes of all files are named at once', async () => {
  // Without an address it would also name those of a machine that has several.
  const first = write('first.json', '{"data_dirr": "/data", "bind_addr": "127.0.0.1"}')
  const second = write(
    'second.hcl',
    'service { name = "web" port = 70000 }\nwatches = [{ type = "bogus", token = "s3cret" }]',
  )
  const { code, stdout, stderr } = await runWith(['validate', first, second])
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
  expect(stderr.replaceAll(`${folder}/`, '').split('\n')).toEqual([
    'Config validation failed: first.json: invalid config key data_dirr; did you mean data_dir?',
    expect.stringMatching(/^data_dir cannot be empty/),
    expect.stringMatching(/^Failed to register service "web" in second.hcl: .*Port/),
    expect.stringMatching(/^Failed to parse watch \(\{"type":"bogus"\}\): Unsupported watch type: bogus/),
    '',
  ])
})

test('a file that cannot be read is named, and the others are read all the same', async () => {
  const conf = join(folder, 'half.d')
  mkdirSync(conf)
  symlinkSync('nowhere', join(conf, 'a.hcl'))
  writeFileSync(join(conf, 'b.hcl'), good)
  expect(await runWith(['validate', conf])).toMatchObject({
    code: 1,
    stderr: `Config validation failed: config: Open failed on ${conf}/a.hcl. open ${conf}/a.hcl: no such file or directory\n`,
  })
})

test('a folder is read as the agent reads it; other files are only mentioned', async () => {
  const conf = join(folder, 'conf.d')
  mkdirSync(conf)
  writeFileSync(join(conf, 'a.hcl'), good)
  writeFileSync(join(conf, 'notes.txt'), 'not for us')
  symlinkSync('somebody@host.1234:5678', join(conf, '.#a.hcl'))
  const { code, stderr } = await runWith(['validate', conf])
  expect({ code, stderr }).toEqual({
    code: 0,
    stderr: `skipping file ${conf}/notes.txt, extension must be .hcl or .json, or config format must be set\n`,
  })
})

test('a file of any name is read in the format that is named', async () => {
  const file = write('agent.conf', good)
  expect((await runWith(['validate', file])).stderr).toMatch(
    /the name must end in \.hcl or \.json; otherwise set -config-format/,
  )
  expect((await runWith(['validate', '-config-format=hcl', file])).code).toBe(0)
})

test('it needs something to check', async () => {
  const stderr = 'Must specify at least one config file or directory\n'
  expect(await runWith(['validate'])).toEqual({ code: 1, stdout: '', stderr })
})
