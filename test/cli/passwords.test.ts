/** No message prints the password of an address. */
import { expect, test } from 'vitest'
import { targetOf } from '../../sdk/src/transport/settings.ts'
import { withoutLogin } from '../../src/net/without-login.ts'
import { runWith } from './fake-environment.ts'

const closed = '127.0.11.11:1'

test.each([
  ['http://me:hush@agent:8500/api', 'http://agent:8500/api'],
  ['me:hush@agent', 'agent'],
  ['https://me:h@u/s#h@[::1]:8501', 'https://[::1]:8501'],
  ['http://agent:8500/team@example', 'http://agent:8500/team@example'],
  ['unix:///run/agent@1.sock', 'unix:///run/agent@1.sock'],
])('%s is shown as %s', (typed, shown) => {
  expect(withoutLogin(typed)).toBe(shown)
})

test.each([
  [`members -http-addr=http://me:hush@${closed}`, closed],
  [`members -http-addr=me:hush@${closed}`, closed],
  [`members -http-addr=ftp://me:hush@${closed}`, closed],
  [`members -http-addr=http://me:hush/#@${closed}`, closed],
  [`migrate -http-addr=me:hush@${closed} http://me:hush@${closed}`, closed],
  [`connect envoy -sidecar-for=web -bootstrap -http-addr=me:hush@${closed}`, closed],
  ['-token=hush members', "'-token'"],
])('proconsul %s', async (line, shown) => {
  const output = JSON.stringify(await runWith(line.split(' ')))
  expect(output).toContain(shown)
  expect(output).not.toContain('hush')
})

test('the SDK labels an agent without the login', () => {
  expect(targetOf('me:hush@agent:8500', {}).address).toBe('http://agent:8500')
  expect(() => targetOf('ftp://me:hush/@agent', {})).toThrow('"ftp://agent" is not the address')
})
