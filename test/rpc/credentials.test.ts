import { expect, test } from 'vitest'
import { credentialsOf, TestCertificates, TestRing } from './secured.ts'

test('a gossip key changes the credentials, but only certificates renew the contexts of TLS servers', () => {
  const [lan, tls] = [new TestRing(1), new TestCertificates()]
  const credentials = credentialsOf({ lan, tls })
  const heard: string[] = []
  credentials.onChange(() => heard.push('change'))
  credentials.onNewCertificates(() => heard.push('certificates'))
  lan.set(1, 2)
  expect(heard.splice(0)).toEqual(['change'])
  tls.set(undefined)
  expect(heard).toEqual(['certificates', 'change'])
})
