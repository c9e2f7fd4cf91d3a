/** An answer as text that is the same whenever it means the same: order, chance, clock and host are taken out. */
import type { DnsRecord, Question, Reply } from '../support/dns-client.ts'

export interface Picture {
  readonly head: string
  readonly answers: readonly string[]
  readonly authority: readonly string[]
  readonly additional: readonly string[]
}

/** Which of many equal instances are in a short answer is left to chance; how many are is not. */
const alike: readonly (readonly [RegExp, string])[] = [
  [/\b10\.1\.(10|50)\.1\d\d\b/g, '10.1.$1.1##'],
  [/\b(web|fat)-\d\d\b/g, '$1-##'],
  [/ 80\d\d /g, ' 80## '],
  [/\b127\.\d\.\d\d\.\d\b/g, 'ITSELF'],
  [/( SOA \S+ \S+) \d+/g, '$1 NOW'],
]

const codes: readonly string[] = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED']

/** `@` is the name asked for, `DOMAIN` the domain it is in. */
export function pictureOf(reply: Reply, question: Question, domain: string): Picture {
  const asked = `${question.name}.`
  const line = ({ name, ttl, type, data }: DnsRecord): string => {
    const text = `${name === asked ? '@' : name} ${ttl} ${type} ${data}`.replaceAll(`${domain}.`, 'DOMAIN.')
    return alike.reduce((rest, [pattern, mark]) => rest.replace(pattern, mark), text)
  }
  const linesOf = (records: readonly DnsRecord[]): string[] => {
    const distinct = new Map(records.map((record) => [JSON.stringify(record), line(record)]))
    const counts = new Map<string, number>()
    for (const text of distinct.values()) counts.set(text, (counts.get(text) ?? 0) + 1)
    return [...counts].map(([text, count]) => (count === 1 ? text : `${text} ×${count}`)).toSorted()
  }
  const edns = reply.edns === undefined ? '' : `; EDNS ${reply.edns}`.trimEnd()
  return {
    head: `${codes[reply.code]} ${reply.flags}${edns}`,
    answers: linesOf(reply.answers),
    authority: linesOf(reply.authority),
    additional: linesOf(reply.additional),
  }
}

export function titleOf({ name, type, ...rest }: Question): string {
  const options = Object.entries(rest).map(([key, value]) => `${key}=${JSON.stringify(value)}`)
  return [`${name === '' ? '.' : name} ${type}`, ...options].join(' ')
}
