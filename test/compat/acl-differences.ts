/** Where access control answers otherwise than Consul 1.22.5, and why. */
import type { Difference } from './difference.ts'
import { isQuery, refusal, reworded, withHeaders, withoutHeaders } from './expectation.ts'
import type { Picture } from './picture.ts'

const denial = (status: number, body: string): Picture =>
  withHeaders(refusal(status, body), { 'x-consul-default-acl-policy': 'deny' })

/** The same faults, in Consul's words and in ours. */
const words: readonly (readonly [theirs: RegExp, ours: RegExp])[] = [
  [/^Invalid key policy: /, /^Failed to parse ACL rules: key "a" has the invalid policy "maybe"; use /],
  [/^Service identity has an invalid name/, /^Service identity "A" has an invalid name/],
  [
    /^Invalid Auth Method: Config\.Host is required$/,
    /^Invalid Auth Method: Config\.Host is required, because /,
  ],
  [/^token does not exist: ACL not found$/, /^ACL not found$/],
]

export const aclDifferences: readonly Difference[] = [
  {
    why: 'An absent token is a 404, like every other record. A 403 says that the caller is refused.',
    ours: (theirs, { method, target }) =>
      method === 'GET' && theirs.status === 403 && /^\/v1\/acl\/token\/(?!self)/.test(target)
        ? denial(404, 'Requested token does not exist: ACL not found')
        : theirs,
  },
  {
    why: 'The creation of an absent record can be waited for.',
    ours: (theirs, { method }) =>
      method === 'GET' && theirs.status === 404
        ? withHeaders(theirs, {
            'x-consul-index': 'an index',
            'x-consul-knownleader': 'true',
            'x-consul-lastcontact': '0',
            'x-consul-query-backend': 'blocking-query',
          })
        : theirs,
  },
  {
    why: 'Refusals have no index: it would be that of nothing.',
    ours: (theirs) =>
      theirs.status === 403 && isQuery(theirs) ? withoutHeaders(theirs, /^x-consul-(?!default)/) : theirs,
  },
  {
    why: 'Answers that can be waited for name their consistency.',
    ours: (theirs) =>
      isQuery(theirs) ? withHeaders(theirs, { 'x-consul-effective-consistency': 'leader' }) : theirs,
  },
  {
    why: 'Changes of the agent have an empty answer, which has no type.',
    ours: (theirs, { target }) =>
      theirs.status === 200 && target.startsWith('/v1/agent/token/')
        ? withoutHeaders(theirs, /^content-type$/)
        : theirs,
  },
  {
    why: 'The log of a new cluster has other entries before the first token.',
    ours: (theirs) => reworded(theirs, [[/\(reset index: \d+\)$/, /^Permission .+ \(reset index: \d+\)$/]]),
  },
  {
    why: 'The auth method `aws-iam` does not exist.',
    ours: (theirs) => reworded(theirs, [[/: \[aws-iam /, /: Type should be one of: \[jwt kubernetes[ \]]/]]),
  },
  {
    why: 'The members of a configuration are checked before what they contain.',
    ours: (theirs) =>
      reworded(theirs, [[/error parsing kubernetes ca cert/, /: Config\.ServiceAccountJWT is required$/]]),
  },
  { why: 'Faults are described in other words.', ours: (theirs) => reworded(theirs, words) },
]
