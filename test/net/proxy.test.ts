import { expect, test } from 'vitest'
import { proxyOf } from '../../src/net/proxy.ts'

const proxy = 'http://proxy.example:3128'
const all = { HTTP_PROXY: proxy, HTTPS_PROXY: proxy }
const goesThrough = (url: string, environment: Record<string, string>): boolean =>
  proxyOf(new URL(url), environment) !== undefined

test.each([
  ['http://web.example/', { HTTP_PROXY: 'http://a:1', http_proxy: 'http://b:1' }, 'a:1'],
  ['http://web.example/', { http_proxy: 'b:1' }, 'b:1'],
  ['http://web.example/', { HTTPS_PROXY: 'a:1' }, undefined],
  ['https://web.example/', { HTTP_PROXY: 'a:1', https_proxy: 'user:secret@c:1' }, 'c:1'],
])('%s with %j uses the proxy %s', (url, environment, place) => {
  expect(proxyOf(new URL(url), environment)?.address).toBe(place)
})

test.each([
  ['http://localhost:8500/', ''],
  ['http://127.0.14.1:8500/', ''],
  ['http://[::1]/', ''],
  ['http://web.example/', '*'],
  ['http://web.example/', 'a, web.EXAMPLE'],
  ['http://a.web.example/', 'web.example'],
  ['http://a.web.example/', '.web.example'],
  ['http://a.web.example/', '*.web.example'],
  ['http://web.example:81/', 'web.example:81'],
  ['https://web.example/', 'web.example:443'],
  ['http://10.1.2.3/', '10.1.2.3'],
  ['http://10.1.2.3/', '10.0.0.0/8'],
  ['http://[fd00::5]/', 'fd00::/8'],
  ['http://[fd00::5]:80/', '[fd00::5]:80'],
])('%s is requested directly with NO_PROXY=%s', (url, exceptions) => {
  expect(goesThrough(url, { ...all, NO_PROXY: exceptions })).toBe(false)
  expect(goesThrough(url, { ...all, no_proxy: exceptions })).toBe(false)
})

test.each([
  ['http://web.example/', '.web.example'],
  ['http://web.example/', '*.web.example'],
  ['http://myweb.example/', 'web.example'],
  ['http://web.example/', 'web.example:81'],
  ['http://10.1.2.3/', '10.1.2.30'],
  ['http://11.1.2.3/', '10.0.0.0/8'],
  ['http://[fd00::5]/', '10.0.0.0/8,fe80::/10'],
  ['http://web.example/', ' , ,'],
])('%s uses the proxy with NO_PROXY=%s', (url, exceptions) => {
  expect(goesThrough(url, { ...all, NO_PROXY: exceptions })).toBe(true)
})

test('the error for an invalid proxy names its variable, but not its password', () => {
  const environment = { http_proxy: 'ftp://user:secret@a:1' }
  expect(() => proxyOf(new URL('http://web.example/'), environment)).toThrow(
    'the proxy in HTTP_PROXY is invalid; expected a URL such as http://proxy.example:3128',
  )
})
