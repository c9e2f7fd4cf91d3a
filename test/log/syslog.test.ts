import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { openSyslog } from '../../src/log/syslog.ts'
import { eventually } from '../support/eventually.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-syslog-'))
const path = process.env['PATH'] as string
afterAll(() => {
  process.env['PATH'] = path
  rmSync(folder, { recursive: true })
})

const nowMs = (): number => 0

/** Takes the place of the program that passes lines to syslog. */
function install(script: string): void {
  writeFileSync(join(folder, 'logger'), `#!/bin/sh\n${script}\n`)
  chmodSync(join(folder, 'logger'), 0o755)
  process.env['PATH'] = `${folder}:${path}`
}

test('syslog gets every line under its facility and with its severity, as from Consul', async () => {
  const got = join(folder, 'got')
  install(`[ "$1" = --version ] && exit; while read -r line; do echo "$* $line" >> ${got}; done`)
  const write = openSyslog({ facility: 'LOCAL3', onFailure: () => {}, nowMs })
  for (const level of ['error', 'warn', 'info', 'debug', 'trace'] as const) write(`${level}\n`, level)
  const lines = await eventually('all lines are there', () => {
    const found = readFileSync(got, 'utf8').trim().split('\n')
    return found.length === 5 && found
  })
  expect(lines.toSorted()).toEqual([
    '-t consul -p local3.debug trace',
    '-t consul -p local3.err error',
    '-t consul -p local3.info debug',
    '-t consul -p local3.notice info',
    '-t consul -p local3.warning warn',
  ])
})

test('the logger of util-linux does not split long lines, and reports a missing syslog', async () => {
  const got = join(folder, 'options')
  install(`
    if [ "$1" = --version ]; then echo 'logger from util-linux 2.38.1'; exit; fi
    read -r line; echo "$*" > ${got}; echo 'logger: socket /dev/log: No such file or directory' >&2; exit 1`)
  const reason = await new Promise((resolve) => {
    openSyslog({ facility: 'LOCAL3', onFailure: resolve, nowMs })('one\n', 'info')
  })
  expect(reason).toBe('logger: socket /dev/log: No such file or directory')
  expect(readFileSync(got, 'utf8')).toBe('--size 64KiB --socket-errors=on -t consul -p local3.notice\n')
})

test('log lines after Ctrl-C are not lost, though the signal reaches all processes of the agent', async () => {
  const got = join(folder, 'last')
  install(`[ "$1" = --version ] && exit; kill -INT $$; kill -TERM $$; read -r line; echo "$line" > ${got}`)
  const reason = await new Promise((resolve) => {
    openSyslog({ facility: 'LOCAL0', onFailure: resolve, nowMs })('leaving the cluster\n', 'info')
  })
  expect(reason).toBe('logger ended with exit code 0')
  expect(readFileSync(got, 'utf8')).toBe('leaving the cluster\n')
})

test('a failed logger is reported, and the log continues', async () => {
  install('exit 3')
  const reason = await new Promise((resolve) => {
    const write = openSyslog({ facility: 'LOCAL0', onFailure: resolve, nowMs })
    write('one\n', 'info')
  })
  expect(reason).toBe('logger ended with exit code 3')
})

test('a syslog that starts after the agent gets the later lines', async () => {
  install('exit 1')
  const failed = Promise.withResolvers<string>()
  let timeMs = 0
  const write = openSyslog({ facility: 'LOCAL0', onFailure: failed.resolve, nowMs: () => timeMs })
  write('one\n', 'info')
  await failed.promise
  const got = join(folder, 'late')
  install(`[ "$1" = --version ] && exit; cat > ${got}`)
  write('two\n', 'info')
  timeMs += 2_000
  write('three\n', 'info')
  await eventually('the line is there', () => readFileSync(got, 'utf8') === 'three\n')
})
