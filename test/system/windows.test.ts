/** The parts for Windows, on a machine that records what it is asked to run. `npm run wine` runs them for real. */
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import { EventEmitter } from 'node:events'
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, type NetworkInterfaceInfo } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { posix } from '../../src/system/posix.ts'
import { windows } from '../../src/system/windows.ts'
import { signalsOf } from '../../src/cli/signals.ts'
import { thisHost } from '../../src/config/host.ts'
import { client, host, problemsOf, write } from '../config/loading.ts'

const sid = 'S-1-5-21-1-2-3-1001'
const whoami = `BENUTZERINFORMATIONEN\r\n\r\nBenutzername SID\r\n====== ===\r\npc\\S-1-1-0 ${sid}\r\n`

/** Programs without an output fail. */
function aWindows(outputs: Readonly<Record<string, string>> = { whoami, icacls: '' }) {
  const lines: string[] = []
  const children: (ChildProcess & { options: SpawnOptions })[] = []
  const record = (argv: readonly string[]): void =>
    void lines.push(argv.join(' ').replace('D:\\W\\System32\\', ''))
  const ends = new EventEmitter()
  const system = windows({
    environment: { SystemRoot: 'D:\\W' },
    spawn(command, args, options) {
      record([command, ...args])
      const pid = 100 + children.length
      const child = Object.assign(new EventEmitter(), { pid, options, kill: () => record([`kill ${pid}`]) })
      children.push(child as never)
      return child as never
    },
    run(argv) {
      record(argv)
      const output = outputs[/(\w+)\.exe$/.exec(argv[0])?.[1] ?? '']
      return { isSuccess: output !== undefined, output: output ?? 'Zugriff verweigert' }
    },
    onExit: (run) => void ends.on('exit', run),
  })
  return { system, ...system, lines, children, exit: () => ends.emit('exit') }
}

describe('programs', () => {
  test('a line reaches cmd.exe as typed, whatever $SHELL says, and opens no console', () => {
    const { programs, lines, children } = aWindows()
    programs.spawn(programs.shell('"a b.exe" "c" & d', { SHELL: '/bin/bash' }), {
      detached: true,
      stdio: ['pipe'],
    })
    expect(lines).toEqual(['cmd.exe /d /s /c ""a b.exe" "c" & d"'])
    expect(children[0]?.options).toMatchObject({
      detached: false,
      windowsHide: true,
      windowsVerbatimArguments: true,
    })
  })

  test('Node.js quotes the arguments of other programs, and those of a command stay visible', () => {
    const { programs, children } = aWindows()
    programs.spawn(['a.exe', '/d', '/s', '/c', 'b c'], { stdio: ['ignore', 'inherit'] })
    expect(children[0]?.options).toMatchObject({ windowsHide: false, windowsVerbatimArguments: false })
  })

  test('the arguments of a batch file stay text', () => {
    const { programs, lines } = aWindows()
    programs.spawn(['C:/my checks/a.BAT', '-x', 'a&b', ''], {})
    expect(lines).toEqual(['cmd.exe /d /s /c ""C:\\my checks\\a.BAT" -x "a&b" """'])
    for (const word of ['" & calc', '%PATH%', 'a\nb'])
      expect(() => programs.spawn(['a.cmd', word], {})).toThrow('cannot be passed to a batch file')
  })

  test('a signal ends the tree first, and then the program in case that failed', () => {
    const { programs, lines, children } = aWindows()
    programs.signal(programs.spawn(['a.exe'], {}), 'SIGTERM', 'group')
    expect(lines).toEqual(['a.exe', 'taskkill.exe /f /t /pid 100'])
    children[1]?.emit('exit', 1)
    expect(lines.at(-1)).toBe('kill 100')
  })

  test('the number of an ended program is never killed, and the others end with us', () => {
    const { programs, lines, exit } = aWindows()
    const ended = programs.spawn(['a.exe'], {})
    programs.spawn(['b.exe'], {})
    ended.emit('exit', 0)
    programs.signal(ended, 'SIGKILL', 'group')
    exit()
    expect(lines).toEqual(['a.exe', 'b.exe', 'taskkill.exe /f /t /pid 101'])
  })
})

describe('files', () => {
  const grants = (rights: string): string =>
    `/inheritance:r /grant:r *${sid}:${rights} *S-1-5-18:${rights} *S-1-5-32-544:${rights}`

  function aFolder(): string {
    const folder = mkdtempSync(join(tmpdir(), 'proconsul-windows-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    return folder
  }

  test('a folder is left to its user, the system and the administrators, named by number', () => {
    const { files, lines } = aWindows()
    files.restrictFolder('/data')
    expect(lines).toEqual(['whoami.exe /user', `icacls.exe /data ${grants('(OI)(CI)F')}`])
    expect(() => files.restrictFolder('/')).toThrow('the whole drive')
  })

  test('a private file begins in a private folder, and replaces a public one', () => {
    const [{ files, lines }, folder] = [aWindows(), aFolder()]
    writeFileSync(join(folder, 'key'), 'old')
    files.preparePrivateFile(join(folder, 'key'))
    expect(lines.slice(1).map((line) => line.replace(/\S+key\.\w+/, 'X'))).toEqual([
      `icacls.exe X ${grants('(OI)(CI)F')}`,
      `icacls.exe X/new ${grants('F')}`,
    ])
    expect([readdirSync(folder), readFileSync(join(folder, 'key'), 'utf8')]).toEqual([['key'], ''])
  })

  test.each([
    [{ whoami }, /\(Zugriff verweigert\); use an NTFS directory/],
    [{ icacls: '' }, /names no user/],
  ])('no file is made if its rights cannot be set', (outputs, message) => {
    const folder = aFolder()
    expect(() => aWindows(outputs).files.preparePrivateFile(join(folder, 'key'))).toThrow(message)
    expect(readdirSync(folder)).toEqual([])
  })

  test('a rename is repeated while the file is open, but not after other errors', async () => {
    const { files } = aWindows()
    const failing =
      (...codes: string[]) =>
      (): void => {
        const code = codes.shift()
        if (code) throw Object.assign(new Error(code), { code })
      }
    files.retryWhileOpenSync(failing('EPERM', 'EBUSY'))
    expect(() => files.retryWhileOpenSync(failing('EPERM', 'ENOSPC'))).toThrow('ENOSPC')
    const rename = failing('EACCES', 'EPERM', 'ENOENT')
    await expect(files.retryWhileOpen(async () => rename())).rejects.toThrow('ENOENT')
    await files.retryWhileOpen(async () => rename())
  })

  test('settings of other programs are in %APPDATA%', () => {
    expect(aWindows().files.configFolder({ APPDATA: 'C:\\R' }, 'C:\\U')).toBe('C:\\R')
  })
})

describe('services', () => {
  const report = (state: string): string =>
    [
      'NOM_SERVICE: 4 you',
      '        TYPE               : 1  KERNEL_DRIVER',
      `        \uFFFDTAT               : ${state}`,
      '                                (STOPPABLE, NOT_PAUSABLE)',
      '        CODE_SORTIE_WIN32  : 4  (0x4)',
      '        CODE_SORTIE_SERVICE: 0  (0x0)',
      '        POINT_CONTROLE     : 0x0',
      '        INDICATION_ATTENTE : 0x7d0',
    ].join('\r\n')

  test.each([
    [report('4  EN COURS'), 0, 'passing', 'running'],
    [report('2  START_PENDING'), 0, 'warning', 'starting'],
    [report('1  STOPPED'), 0, 'critical', 'stopped'],
    [report('7  PAUSED'), 0, 'critical', 'paused'],
    [`${report('4  RUNNING')}\r\n\r\n${report('4  RUNNING')}`, 0, 'critical', 'NOM_SERVICE'],
    ['[SC] OpenService FEHLER 1060:', 1060, 'critical', 'no such service'],
    ['[SC] FEHLER 123', 123, 'critical', 'FEHLER 123'],
  ])('the state is read in any language (%#)', (output, code, status, text) => {
    expect(aWindows().services.stateIn(output, code)).toEqual({ status, text: expect.stringContaining(text) })
  })
})

describe('network', () => {
  const on = (address: string, others = {}): NetworkInterfaceInfo =>
    ({ address, mac: '00:15:5d:00:00:01', internal: false, ...others }) as NetworkInterfaceInfo

  test('the default route is the active one with the lowest metric', () => {
    const route = [
      '          0.0.0.0          0.0.0.0     192.168.80.1    192.168.80.71     35',
      '          0.0.0.0          0.0.0.0   Auf Verbindung         10.0.0.4     25',
      '          0.0.0.0        128.0.0.0         10.8.0.1         10.8.0.2      1',
      '          0.0.0.0          0.0.0.0         10.8.0.1       1',
    ].join('\r\n')
    const interfaces = { WLAN: [on('192.168.80.71')], 'Ethernet 2': [on('10.0.0.4')], VPN: [on('10.8.0.2')] }
    expect(aWindows({ route }).network.defaultRoute(interfaces)).toBe('Ethernet 2')
    expect(aWindows().network.defaultRoute(interfaces)).toBeUndefined()
  })

  test('only a template asks for the routes', () => {
    const { system, lines } = aWindows()
    const found = thisHost(system)
    expect(lines).toEqual([])
    expect([found.defaultRoute, found.defaultRoute, lines]).toEqual([
      undefined,
      undefined,
      ['route.exe print -4'],
    ])
  })

  test('interfaces have flags', () => {
    const kinds = [{ internal: true }, {}, { mac: '00:00:00:00:00:00' }]
    const flags = kinds.map((kind) => aWindows().network.flagsOf('a', on('10.0.0.4', kind))[1])
    expect(flags).toEqual(['loopback', 'broadcast', 'point-to-point'])
  })
})

test.each([
  ['Windows', 'SIGHUP', 'SIGTERM', 0],
  ['Windows', 'SIGBREAK', 'SIGINT', 0],
  ['Linux', 'SIGHUP', 'nothing', 1],
  ['Linux', 'SIGTERM', 'SIGTERM', 0],
])('on %s, %s stops like %s', async (name, signal, stop, reloads) => {
  const source = new EventEmitter()
  const signals = signalsOf(source, name === 'Windows' ? aWindows().system : posix)
  let reloaded = 0
  signals.onSignal('SIGHUP', () => (reloaded += 1))
  const stopped = signals.nextStop()
  source.emit(signal)
  expect([await Promise.race([stopped, Promise.resolve('nothing')]), reloaded]).toEqual([stop, reloads])
})

test.each([
  ['-syslog', 'enable_syslog: Windows has no syslog; use log_file'],
  ['-client=unix:///a.sock', 'client_addr: unix:///a.sock: Unix domain sockets are not available on Windows'],
  [
    `-config-file=${write('sockets.json', { unix_sockets: { user: 'a' } })}`,
    'unix_sockets: Unix domain sockets are not available on Windows',
  ],
])('what cannot work on Windows is refused (%#)', (flag, problem) => {
  const { unsupported } = aWindows()
  expect(problemsOf(`${client} -bind=10.0.0.4 ${flag}`, { ...host, unsupported })).toContainEqual(
    expect.stringContaining(problem),
  )
})
