/** Explanations for an API gateway. It has the name `web` here, as the caller has in all such facts. */
import { Bindings } from '../../../../src/features/mesh/api-gateway/binding.ts'
import type { Facts } from '../../../../src/features/mesh/explain/facts.ts'
import { normalEntries } from '../envoy/states.ts'
import {
  asking,
  denied,
  guarded,
  http,
  known,
  routed,
  rows,
  running,
  sidecar,
  stream,
} from '../explain/facts.ts'
import { allHttp, gateway, httpRoute, rule, speaksTcp, sql, tcpRoute, web } from './written.ts'

const named = known([sidecar('web', { kind: 'api-gateway' })])

function through(...written: readonly object[]): Partial<Facts> {
  const bound = new Bindings(normalEntries(written)).bound('edge')
  return { caller: { inMesh: known([]), named, bound: known(bound) } }
}

const withRules = (...Rules: readonly object[]): Partial<Facts> => ({
  ...http,
  ...through(allHttp, gateway(web()), httpRoute('shop', { Hostnames: ['a.example'], Rules })),
})
const plain = withRules(rule('/', 'next'), rule('/db', 'db'))
const rewriting = withRules(rule('/open', 'db', { Filters: { URLRewrite: { Path: '/admin' } } }))
const byAgent = { Matches: [{ Headers: [{ Name: 'User-Agent', Match: 'present' }] }] }
const inFile = { Subject: 'shop.pem', NotBefore: '2029-01-01', NotAfter: '2030-01-03', Remedy: 'renew it' }

rows([
  ['a TCP route leads there', through(gateway(sql), tcpRoute('db')), 'yes', 'exposes db on port 5432'],
  ['intentions apply', { ...through(gateway(sql), tcpRoute('db')), ...denied }, 'no', 'failed: '],
  ['the gateway has no config entry', through(), 'no', 'has no config entry'],
  ['no route names the service', through(gateway(sql)), 'no', 'no route of the API gateway'],
  ['the route is not bound', through(gateway(web()), httpRoute('db')), 'no', 'http-route/db is not bound'],
  [
    'its rule is broken',
    through(
      speaksTcp('db'),
      allHttp,
      gateway(web()),
      httpRoute('shop', { Rules: [rule('/', 'next'), rule('/db', 'db')] }),
    ),
    'no',
    'a part of http-route/shop is not bound: the service "db"',
  ],
  [
    'another service of its rule is broken',
    through(
      speaksTcp('next'),
      allHttp,
      gateway(web()),
      httpRoute('shop', { Rules: [{ Services: [{ Name: 'db', Weight: 9 }, { Name: 'next' }] }] }),
    ),
    'yes',
    '90 %',
  ],
  [
    'a certificate in a file of the gateway expires soon',
    { ...plain, ...running(stream('web', { CertificateFiles: [inFile] }), stream('db')) },
    'yes',
    'warning: shop.pem expires at 2030-01-03',
  ],
  ['a rule leads there', plain, 'yes', 'for the host a.example and the path /db'],
  ['the request takes that rule', { ...plain, ...asking({ path: '/db/1' }) }, 'yes', 'http-route/shop to db'],
  ['the request takes another', { ...plain, ...asking({ path: '/' }) }, 'no', 'does not lead there'],
  ['the host is another', { ...plain, ...asking({ headers: { host: 'b' } }) }, 'no', 'and not for b'],
  ['the path has another spelling', { ...plain, ...asking({ path: '/%64b' }) }, 'unknown', 'normalizes'],
  ['the path is not normal', { ...plain, ...asking({ path: '/db/../a' }) }, 'unknown', 'normalizes'],
  [
    'an earlier rule has the same match',
    withRules(rule('/', 'next'), rule('/', 'db')),
    'no',
    'no route of the API gateway',
  ],
  [
    'a rule looks at a header that clients add',
    { ...withRules(rule('/', 'next', byAgent), rule('/', 'db')), ...asking({}) },
    'unknown',
    'the header user-agent',
  ],
  [
    'intentions see the rewritten path',
    { ...rewriting, ...guarded(), ...asking({ path: '/open/1' }) },
    'no',
    'failed: ',
  ],
  [
    'the router of the service does not apply',
    { ...plain, ...routed({ PathPrefix: '/' }), ...asking({ path: '/db' }) },
    'yes',
    'http-route/shop to db',
  ],
  [
    'the routes cannot be read',
    { caller: { inMesh: known([]), named, bound: { problem: 'no answer' } } },
    'unknown',
    'the routes of the gateway web: no answer',
  ],
])
