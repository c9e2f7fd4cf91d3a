import { subscribe } from 'node:diagnostics_channel'
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type ClientRequest, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { CheckAction } from '../../../../src/ports/local-services.ts'
import { probeOf } from '../../../../src/agent/local/probes/index.ts'
import type { ProbeResult } from '../../../../src/agent/local/probes/probe.ts'
import { eventually } from '../../../support/eventually.ts'
import { resultOf } from './result-of.ts'

const timing = { intervalMs: 10_000, timeoutMs: 1_000 }
let folder: string
const defaultPath = process.env['PATH'] ?? ''

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'proconsul-programs-'))
  process.env['PATH'] = folder + delimiter + defaultPath
})
afterAll(() => {
  process.env['PATH'] = defaultPath
  rmSync(folder, { recursive: true })
})

describe('a script check', () => {
  const script = (...args: string[]): CheckAction => ({ kind: 'script', args, ...timing })
  const sh = (text: string): CheckAction => script('sh', '-c', text)

  test.each([
    [0, 'passing'],
    [1, 'warning'],
    [2, 'critical'],
    [77, 'critical'],
  ])('that ends with %i is %s, and shows both outputs', async (code, status) => {
    const result = await resultOf(sh(`echo out; echo err >&2; exit ${code}`))
    expect(result.status).toBe(status)
    expect(result.output.split('\n').toSorted()).toEqual(['', 'err', 'out'])
  })

  test('stores the end of the output, without incomplete characters', async () => {
    const { output } = await resultOf(sh('seq 1 3000'), 50)
    expect(output).toBe(
      `Captured 50 of 13893 bytes\n...\n${Array.from({ length: 10 }, (_, at) => `${2991 + at}\n`).join('')}`,
    )
    expect((await resultOf(sh('printf äöü'), 3)).output).toBe('Captured 3 of 6 bytes\n...\nü')
  })

  test.each([
    ['no-such-program', 'exec: "no-such-program": executable file not found in $PATH'],
    ['/no/such/program', 'fork/exec /no/such/program: no such file or directory'],
    ['/etc/passwd', 'fork/exec /etc/passwd: permission denied'],
  ])('of %s is critical with the reason', async (program, output) => {
    expect(await resultOf(script(program))).toEqual({ status: 'critical', output })
  })

  test('that times out is killed with all its processes, and the next run waits for their end', async () => {
    const mark = join(folder, 'child')
    const probe = probeOf(sh(`echo begun; sleep 600 & echo $! > ${mark}; wait`), 4_096)
    const childOf = (): Promise<number> =>
      eventually('the script started its child', () => existsSync(mark) && Number(readFileSync(mark, 'utf8')))
    for (const round of ['first', 'second']) {
      const result = new Promise((done) => {
        const abort = probe?.(done)
        void childOf().then(() => abort?.('timeout'))
      })
      // What it said may still be on its way.
      const output = expect.stringMatching(/^Timed out \(1s\) running check(\n\nbegun\n)?$/)
      expect(await result, round).toEqual({ status: 'critical', output })
      const child = await childOf()
      rmSync(mark)
      await eventually('its child is gone', () => !isAlive(child))
    }
  })

  test('that started a daemon and was killed runs again, though the daemon keeps its outputs', async () => {
    const daemon = join(folder, 'daemon')
    const script = sh(`test -s ${daemon} || setsid sh -c 'echo $$ > ${daemon}; exec sleep 600'`)
    const probe = probeOf(script, 4_096)
    const runs = (): boolean => existsSync(daemon) && readFileSync(daemon, 'utf8') !== ''
    await new Promise((done) => {
      const abort = probe?.(done)
      void eventually('the daemon runs', runs).then(() => abort?.('timeout'))
    })
    expect(await new Promise((done) => void probe?.(done))).toEqual({ status: 'passing', output: '' })
    process.kill(Number(readFileSync(daemon, 'utf8')))
  })

  test('that could not be started is tried again', async () => {
    const place = join(folder, 'place')
    writeFileSync(place, '')
    const probe = probeOf(script(join(place, 'check')), 4_096)
    const status = async (): Promise<unknown> =>
      (await new Promise<ProbeResult>((done) => void probe?.(done))).status
    expect(await status()).toBe('critical')
    rmSync(place)
    mkdirSync(place)
    writeFileSync(join(place, 'check'), '#!/bin/sh\n', { mode: 0o755 })
    expect(await status()).toBe('passing')
  })

  test('that cannot be started is critical each time', async () => {
    const probe = probeOf(sh('\0'), 4_096)
    for (let run = 0; run < 2; run++) {
      const result = await new Promise((done) => void probe?.(done))
      expect(result).toEqual({ status: 'critical', output: expect.stringContaining('null bytes') })
    }
  })
})

/** A process that ended and was not yet collected counts as gone. */
function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'))
  } catch {
    return false
  }
}

describe('a check of an OS service', () => {
  beforeAll(() => {
    const file = join(folder, 'systemctl')
    writeFileSync(file, '#!/bin/sh\n[ "$1 $2" = "is-active --" ] && echo "$3"\nexit 3\n')
    chmodSync(file, 0o755)
  })

  test.each([
    ['active', 'passing'],
    ['reloading', 'warning'],
    ['refreshing', 'warning'],
    ['activating', 'critical'],
    ['deactivating', 'critical'],
    ['maintenance', 'critical'],
    ['inactive', 'critical'],
    ['failed', 'critical'],
  ])('that systemd calls %s is %s', async (state, status) => {
    const output = `OS service "${state}": ${state}`
    expect(await resultOf({ kind: 'os_service', name: state, ...timing })).toEqual({ status, output })
  })
})

describe('a Docker check', () => {
  let engine: Server
  const asked: string[] = []
  const docker: CheckAction = { kind: 'docker', container: 'web', args: ['check', 'it'], ...timing }
  const frame = (text: string): Buffer => {
    const head = Buffer.alloc(8, 0)
    head.writeUInt32BE(Buffer.byteLength(text), 4)
    return Buffer.concat([head, Buffer.from(text)])
  }

  beforeAll(async () => {
    engine = createServer(async (request, response) => {
      let body = ''
      for await (const chunk of request) body += String(chunk)
      if (request.url === '/_ping') return void response.end('OK')
      asked.push(`${request.method} ${request.url} ${body}`)
      if (request.url === '/containers/gone/exec')
        response.writeHead(404).end('{"message":"No such container"}')
      else if (request.url === '/containers/slow/exec') response.writeHead(201).end('{"Id":"8"}')
      else if (request.url === '/exec/8/start') response.write(frame('begun'))
      else if (request.url === '/exec/7/json') response.end('{"ExitCode":1}')
      else if (request.url === '/exec/7/start') {
        // Frames do not care where chunks end.
        const bytes = Buffer.concat([frame('all '), frame('is '), frame('so so')])
        response.write(bytes.subarray(0, 3))
        setImmediate(() => response.end(bytes.subarray(3)))
      } else response.writeHead(201).end('{"Id":"7"}')
    })
    await new Promise<void>((listening) => engine.listen(join(folder, 'docker.sock'), listening))
  })
  beforeEach(() => {
    process.env['DOCKER_HOST'] = `unix://${join(folder, 'docker.sock')}`
    asked.length = 0
  })
  afterAll(async () => {
    delete process.env['DOCKER_HOST']
    engine.closeAllConnections()
    await new Promise((closed) => engine.close(closed))
  })

  test('runs its program inside the container and judges by its exit code', async () => {
    expect(await resultOf(docker)).toEqual({ status: 'warning', output: 'all is so so' })
    expect(asked).toEqual([
      'POST /containers/web/exec {"AttachStdout":true,"AttachStderr":true,"Cmd":["check","it"]}',
      'POST /exec/7/start {"Detach":false,"Tty":false}',
      'GET /exec/7/json ',
    ])
  })

  test('is critical with the message of the engine if the container does not exist', async () => {
    const output =
      'exec in container gone failed: the container engine returned status 404: {"message":"No such container"}'
    expect(await resultOf({ ...docker, container: 'gone' })).toEqual({ status: 'critical', output })
  })

  test('is critical with the reason if the program times out', async () => {
    const output = 'exec in container slow failed: i/o timeout'
    const hasBegun = new Promise<void>((begun) => {
      subscribe('http.client.response.finish', (message) => {
        if ((message as { request: ClientRequest }).request.path === '/exec/8/start') begun()
      })
    })
    const result = await resultOf({ ...docker, container: 'slow' }, 4_096, hasBegun)
    expect(result).toEqual({ status: 'critical', output })
  })

  test('is critical with the path of the socket if there is no engine', async () => {
    process.env['DOCKER_HOST'] = 'unix:///no/such.sock'
    const output = 'exec in container web failed: dial unix /no/such.sock: connect: no such file or directory'
    expect(await resultOf(docker)).toEqual({ status: 'critical', output })
  })
})
