/** Commands that watch an agent for a while, against an agent whose log never ends by itself. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type Server, type ServerResponse, createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { CliEnvironment } from '../../src/cli/environment.ts'
import { eventually } from '../support/eventually.ts'
import { type Outcome, runWith } from './fake-environment.ts'

const host = '127.0.15.2'
const json: Readonly<Record<string, object>> = {
  '/v1/agent/self': { Config: { Version: '1.22.0' } },
  '/v1/agent/host': { Host: {} },
  '/v1/agent/members': [{ Name: 'n1' }],
  '/v1/agent/metrics': { Gauges: [] },
}

let folder: string
let server: Server
let logs: ServerResponse[]
let asked: string[]

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-debug-'))
  logs = []
  asked = []
  server = createServer((request, response) => {
    const { url = '' } = request
    asked.push(url)
    if (!url.startsWith('/v1/agent/monitor')) return response.end(JSON.stringify(json[url] ?? {}))
    logs.push(response)
    return response.write('a line\n')
  })
  await new Promise<void>((listening) => server.listen(0, host, listening))
})
afterEach(async () => {
  server.closeAllConnections()
  await new Promise((closed) => server.close(closed))
  rmSync(folder, { recursive: true })
})

function run(argv: readonly string[], changes: Partial<CliEnvironment> = {}): Promise<Outcome> {
  const CONSUL_HTTP_ADDR = `${host}:${(server.address() as AddressInfo).port}`
  return runWith(argv, { environment: { CONSUL_HTTP_ADDR }, ...changes })
}

describe('monitor', () => {
  test('prints the log until it is stopped', async () => {
    const stop = Promise.withResolvers<'SIGINT'>()
    let printed = ''
    const { code } = await run(['monitor', '-log-level=debug', '-log-json'], {
      nextStop: () => stop.promise,
      print(data) {
        printed += String(data)
        stop.resolve('SIGINT')
      },
    })
    expect([code, printed, asked]).toEqual([0, 'a line\n', ['/v1/agent/monitor?loglevel=debug&logjson']])
  })

  test('reports that the agent has stopped', async () => {
    const { code, stderr } = await run(['monitor'], { print: () => logs[0]?.destroy() })
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^Remote side ended the monitor!/)])
  })
})

describe('debug', () => {
  const list = (archive: string): string[] =>
    execFileSync('tar', ['tzf', archive], { encoding: 'utf8' }).trim().split('\n')

  test('packs the results into one archive', async () => {
    const output = join(folder, 'seen')
    const log = join(output, 'consul.log')
    const seen = eventually('the log is written', () => existsSync(log) && readFileSync(log, 'utf8') !== '')
    const { code, stdout } = await run(['debug', '-duration=1h', `-output=${output}`], {
      nextStop: () => seen.then(() => 'SIGINT'),
    })
    expect(code).toBe(0)
    expect(stdout).toContain(`Saved debug archive: ${output}.tar.gz\n`)
    const names = ['agent.json', 'consul.log', 'host.json', 'index.json', 'members.json', 'metrics.json']
    expect(list(`${output}.tar.gz`)).toEqual(names.map((name) => `seen/${name}`))
    const read = (name: string): string =>
      execFileSync('tar', ['xzOf', `${output}.tar.gz`, `seen/${name}`], { encoding: 'utf8' })
    expect(read('consul.log')).toBe('a line\n')
    expect(read('members.json')).toBe('[{"Name":"n1"}]\n')
    expect(existsSync(output)).toBe(false)
  })

  test('can be stopped early, and saves its results so far', async () => {
    const output = join(folder, 'short')
    const stop = Promise.withResolvers<'SIGINT'>()
    const flags = ['-duration=1h', '-archive=false', '-capture=metrics', `-output=${output}`]
    const { code } = await run(['debug', ...flags], {
      nextStop: () => stop.promise,
      print(text) {
        if (String(text).includes('Capture successful')) stop.resolve('SIGINT')
      },
    })
    expect(code).toBe(0)
    expect(existsSync(join(output, 'metrics.json'))).toBe(true)
    expect(logs).toEqual([])
  })

  test('continues when the agent fails, because that is what users want to analyse', async () => {
    const output = join(folder, 'dying')
    const stop = Promise.withResolvers<'SIGINT'>()
    const { code, stdout, stderr } = await run(
      ['debug', '-duration=1h', '-interval=1ms', '-capture=metrics', `-output=${output}`],
      {
        nextStop: () => stop.promise,
        print: () => server.close().closeAllConnections(),
        printError: () => stop.resolve('SIGINT'),
      },
    )
    expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: '', stderr: '' })
    expect(list(`${output}.tar.gz`)).toContain('dying/index.json')
  })

  test('rejects an existing folder, because it deletes its own at the end', async () => {
    const output = join(folder, 'mine')
    mkdirSync(output)
    writeFileSync(join(output, 'notes'), 'mine')
    expect(await run(['debug', '-duration=1ms', `-output=${output}`])).toMatchObject({
      code: 1,
      stderr: `==> Capture validation failed: output directory already exists: ${output}\n`,
    })
    expect(readFileSync(join(output, 'notes'), 'utf8')).toBe('mine')
  })

  test('ends by itself when its time is over', async () => {
    const flags = ['-duration=1ms', '-archive=false', '-capture=host', `-output=${join(folder, 'brief')}`]
    expect(await run(['debug', ...flags])).toMatchObject({ code: 0, stderr: '' })
  })

  test.each([
    ['-capture=foo', 'target not found: foo'],
    ['-capture=pprof', 'pprof cannot be captured: this agent is not a Go program'],
    ['-duration=0s', 'duration and interval must be longer than 0s'],
  ])('rejects %s', async (flag, why) => {
    expect(await run(['debug', flag])).toMatchObject({
      code: 1,
      stderr: `==> Capture validation failed: ${why}\n`,
    })
  })
})
