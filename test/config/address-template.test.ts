import { describe, expect, test } from 'vitest'
import { fillIn } from '../../src/config/idle-interfaces.ts'
import { defaultRoute } from '../../src/system/posix.ts'
import { thisHost, type Host } from '../../src/config/host.ts'

const host: Host = {
  name: 'web-1',
  defaultRoute: 'eth1',
  addresses: [
    { on: 'lo', ip: '127.0.0.1', bits: 8, flags: ['up', 'loopback'] },
    { on: 'lo', ip: '::1', bits: 128, flags: ['up', 'loopback'] },
    { on: 'eth0', ip: '10.1.2.3', bits: 8, flags: ['up', 'broadcast', 'multicast'] },
    { on: 'eth0', ip: 'fe80::1', bits: 64, flags: ['up', 'broadcast', 'multicast'] },
    { on: 'eth1', ip: '192.168.7.20', bits: 24, flags: ['up', 'broadcast', 'multicast'] },
    { on: 'eth1', ip: 'fd00::7:8', bits: 48, flags: ['up', 'broadcast', 'multicast'] },
    { on: 'eth2', ip: '8.8.4.4', mtu: 2_800, bits: 30, flags: ['up', 'broadcast', 'multicast'] },
  ],
}

test('the default route is not that of a VPN, which takes the internet in two halves', () => {
  const table = [
    'Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT',
    'tun0\t00000000\t0108080A\t0003\t0\t0\t0\t00000080\t0\t0\t0',
    'tun0\t00000080\t0108080A\t0003\t0\t0\t0\t00000080\t0\t0\t0',
    'eth0\t00000000\t0100010A\t0003\t0\t0\t100\t00000000\t0\t0\t0',
  ]
  expect(defaultRoute(table.join('\n'))).toBe('eth0')
  expect(defaultRoute(table.slice(0, 3).join('\n'))).toBeUndefined()
})

describe('templates of go-sockaddr are filled in with the addresses of the host:', () => {
  test.each([
    ['{{ GetPrivateIP }}', '192.168.7.20'],
    ['{{GetPrivateIPs}}', '192.168.7.20 fd00::7:8 10.1.2.3'],
    ['{{ GetPublicIP }}', '8.8.4.4'],
    ['{{ GetInterfaceIP "eth0" }}', '10.1.2.3'],
    ['{{ GetInterfaceIP "lo" }}', ''],
    ['{{ GetInterfaceIPs `^eth[01]$` }}', '10.1.2.3 192.168.7.20 fd00::7:8 fe80::1'],
    ['127.0.0.1 {{ GetPrivateIP }} ::1', '127.0.0.1 192.168.7.20 ::1'],
    ['{{ GetAllInterfaces | include "network" "10.0.0.0/8" | attr "address" }}', '10.1.2.3'],
    [
      '{{ GetAllInterfaces | include "network" "8.0.0.0/8|fd00::/8" | join "address" "," }}',
      'fd00::7:8,8.8.4.4',
    ],
    ['{{ GetDefaultInterfaces | exclude "type" "IPv6" | attr "string" }}', '192.168.7.20/24'],
    [
      '{{ GetAllInterfaces | include "name" "^eth" | include "type" "ipv4" | join "address" " " }}',
      '10.1.2.3 192.168.7.20 8.8.4.4',
    ],
    [
      '{{ GetAllInterfaces | exclude "rfc" "1918|4193" | include "flags" "forwardable" | attr "name" }}',
      'eth2',
    ],
    ['{{ GetAllInterfaces | include "flag" "loopback" | join "address" " " }}', '127.0.0.1 ::1'],
    ['{{ GetAllInterfaces | include "address" "^192" | attr "network" }}', '192.168.7.0'],
    ['{{ GetAllInterfaces | include "size" "30" | attr "broadcast" }}', '8.8.4.7'],
    ['{{ GetPrivateInterfaces | sort "type,-address" | limit 1 | attr "address" }}', '192.168.7.20'],
    ['{{ GetPrivateInterfaces | sort "size,default" | offset "-1" | attr "address" }}', '10.1.2.3'],
    ['{{ GetAllInterfaces | sort "-name" | unique "name" | join "name" " " }}', 'lo eth2 eth1 eth0'],
    ['{{ GetPrivateInterfaces | limit 1 | math "address" "+256" | attr "address" }}', '192.168.8.20'],
    ['{{ GetPrivateInterfaces | limit 1 | math "network" "-2" | attr "address" }}', '192.168.7.254'],
    ['{{ GetPrivateInterfaces | limit 1 | math "mask" "16" | attr "string" }}', '192.168.0.0/16'],
    ['{{ . | include "name" "eth2" | join "first_usable" "" }}', '8.8.4.5'],
    ['{{ attr "mask_bits" (GetAllInterfaces | include "name" "eth2") }}', '30'],
    [
      '{{ range GetPrivateInterfaces }}{{ . | attr "address" }} {{ end }}',
      '192.168.7.20 fd00::7:8 10.1.2.3 ',
    ],
    ['{{range $n, $a := GetPrivateInterfaces}}{{if $n}},{{end}}{{$a.Name}}{{end}}', 'eth1,eth1,eth0'],
    [
      '{{ range GetPublicInterfaces }}{{ if gt .MTU 1500 }}{{ attr "address" . }}{{ end }}{{ end }}',
      '8.8.4.4',
    ],
    ['{{ with $all := GetPublicInterfaces -}}\n {{- range $all -}} {{ .Name }} {{- end }}{{ end }}', 'eth2'],
    [
      '{{ with GetInterfaceIP "wg0" }}{{ . }}{{ else with GetPublicIP }}{{ . }}{{ else }}::1{{ end }}',
      '8.8.4.4',
    ],
    ['{{ range include "name" "wg0" $ }}x{{ else }}{{/* none */}}::1{{ end }}', '::1'],
    [
      '{{ $a := "" }}{{ range . }}{{ if and (not $a) (ne .Name "lo") }}{{ $a = .Name }}{{ end }}{{ end }}{{ $a }}',
      'eth0',
    ],
    ['{{ if eq (len .) 1 7 }}{{ index . 2 | attr "address" }}{{ end }}', '10.1.2.3'],
    ['{{ GetInterfaceIP "eth2" }}:53', '8.8.4.4:53'],
  ])('%s gives %s', (template, filled) => {
    expect(fillIn(template, host).text).toBe(filled)
  })
})

describe('an invalid template leads to an error with valid alternatives:', () => {
  test.each([
    ['{{ GetPrivatIP }}', /^unknown function GetPrivatIP; expected one of GetAllInterfaces, /],
    ['{{ GetAllInterfaces }}', /must be converted with attr or join/],
    ['{{ GetAllInterfaces | include "flags" "fast" }}', /^unknown flag "fast"; expected one of up, /],
    ['{{ GetAllInterfaces | include "rfc" "1" }}', /^unknown RFC "1"/],
    ['{{ GetAllInterfaces | include "colour" "red" }}', /^unknown selector "colour"/],
    ['{{ GetAllInterfaces | sort "weight" }}', /^unknown order "weight"/],
    ['{{ GetAllInterfaces | attr "weight" }}', /^unknown attribute "weight"/],
    ['{{ GetAllInterfaces | offset 99 | attr "name" }}', /there are 7 addresses/],
    ['{{ range . }}', /lacks its/],
    ['{{ end }}', /needs an if/],
    ['{{ if 1 }}{{ else }}{{ else }}{{ end }}', /misplaced/],
    ['{{ range $a := . }}{{ end }}{{ $a }}', /unknown variable/],
    ['{{ range . }}{{ .Speed }}{{ end }}', /unknown field Speed/],
    ['{{ range . }}{{ .MTU }}{{ end }}', /MTU of lo is unknown/],
    [`${'{{range $}}'.repeat(12)}127.0.0.1 ::1 ${'{{end}}'.repeat(12)}`, /fewer nested/],
    ['{{ attr "name" }}', /must be a list such as GetAllInterfaces/],
    ['{{ GetInterfaceIP }}', /must be a quoted string/],
    ['{{ GetInterfaceIP "eth0 }}', /cannot be read after/],
    ['{{ GetPrivateIP | ) }}', /cannot be read after/],
  ])('%s', (template, sentence) => {
    expect(() => fillIn(template, host)).toThrow(sentence)
  })
})

test('this host has a loopback address with a prefix length', () => {
  const found = thisHost().addresses.find(({ ip }) => ip === '127.0.0.1')
  expect(found).toMatchObject({ bits: 8, flags: expect.arrayContaining(['up']) })
})
