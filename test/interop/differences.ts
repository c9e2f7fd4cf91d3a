/** Intentional differences from the answers of Consul 1.22.5, and their reasons. */
import { consulVersion } from '../../src/base/version.ts'
import type { Question } from '../support/dns-client.ts'
import type { Picture } from './picture.ts'

export interface Zone {
  readonly soa: string
  readonly nodeTtl: number
  /** Whether names are compressed with pointers to the question. */
  readonly isShortened: boolean
}

export interface Difference {
  readonly why: string
  /** Returns our answer to a question that Consul answers with `theirs`. Returns `theirs` if both agree. */
  readonly ours: (theirs: Picture, question: Question, zone: Zone) => Picture
}

const typeOf = (line: string): string => / \d+ ([A-Z]+) /.exec(line)?.[1] ?? ''
const isReverse = ({ name }: Question): boolean => name.toLowerCase().endsWith('.arpa')

function withHead(picture: Picture, edit: (head: string) => string): Picture {
  const head = edit(picture.head)
  return head === picture.head ? picture : { ...picture, head }
}

function withAnswers(picture: Picture, edit: (answers: readonly string[]) => readonly string[]): Picture {
  const answers = edit(picture.answers)
  return answers.join('\n') === picture.answers.join('\n') ? picture : { ...picture, answers }
}

/** The owner of the SOA record in an answer without other records, as pictures show it. */
function partOf({ name: asked }: Question, isShortened = true): string {
  // Uncompressed names are written in lower case.
  const name = isShortened ? asked : asked.toLowerCase()
  const labels = name.split('.')
  const keywordAt = labels.findLastIndex((label) =>
    /^(service|node|query|addr|connect|ingress)$/i.test(label),
  )
  const isBare = labels.findLastIndex((label) => label.startsWith('_')) > keywordAt
  const isNet = /^((\d+\.){1,3}in-addr|([\da-f]\.){1,31}ip6|in-addr|ip6)\.arpa$/i.test(name)
  if (isNet || keywordAt === 0) return '@'
  if (isReverse({ name, type: 'PTR' })) return `${labels.slice(1).join('.')}.`
  const domain = /(consul|one\.test)$/
  if (keywordAt < 0 || isBare) return domain.exec(name)?.[0] === name ? '@' : 'DOMAIN.'
  return `${labels.slice(keywordAt).join('.').replace(domain, 'DOMAIN')}.`
}

/** Whether other names end in this one. */
function isBetween({ name, type }: Question): boolean {
  const own = name.replace(/\.?(consul|one\.test)$/, '')
  if (/^(service|node|addr|query)?$|^_\w+\.(service|query)$/.test(own)) return true
  return partOf({ name, type }) === '@' || (/^_(db|under_score)\._\w+$/i.test(own) && type !== 'SRV')
}

/** Each difference is applied to the result of the previous ones. */
export const differences: readonly Difference[] = [
  {
    why: 'Truncated answers and refusals also contain an EDNS record. Consul omits it when it truncates.',
    ours: (theirs, { ednsBytes }) =>
      ednsBytes === undefined || theirs.head.includes('EDNS')
        ? theirs
        : withHead(theirs, (head) => `${head}; EDNS ${ednsBytes}`),
  },
  {
    why: 'Sizes below 512 in EDNS mean 512 (RFC 6891, 6.2.3).',
    ours: (theirs) => withHead(theirs, (head) => head.replace(/EDNS (0|511)\b/, 'EDNS 512')),
  },
  {
    why: 'Only the class IN is supported.',
    ours: (theirs, { class: group }) =>
      group === 3 ? { head: 'REFUSED qr rd', answers: [], authority: [], additional: [] } : theirs,
  },
  {
    why: 'Names that contain an address keep the spelling of the question, like all other names.',
    ours(theirs, { name }) {
      if (!name.startsWith('0A')) return theirs
      const edit = (lines: readonly string[]): string[] =>
        lines.map((line) => line.replace(/^0a000001\S+/, '@'))
      return { ...theirs, answers: edit(theirs.answers), additional: edit(theirs.additional) }
    },
  },
  {
    why: 'TXT and MX queries for a service return no addresses, and an alias only comes with records of the requested type.',
    ours(theirs, question) {
      if (question.type === 'ANY' || isReverse(question)) return theirs
      return withAnswers(theirs, (lines) =>
        lines.filter((line) => ['CNAME', question.type].includes(typeOf(line))),
      )
    },
  },
  {
    why: 'A name with addresses cannot be an alias too, because resolvers would discard the addresses (RFC 1034, 3.6.2).',
    ours: (theirs, { name }) =>
      withAnswers(theirs, (lines) =>
        lines.filter((line) => !name.startsWith('half.') || typeOf(line) !== 'CNAME'),
      ),
  },
  {
    why: 'An alias for a node also comes with the TXT records of the node.',
    ours(theirs, { name, type }) {
      const isInside = theirs.answers.some((line) => line.endsWith('CNAME alpha.node.DOMAIN.'))
      if (!name.startsWith('oninner.') || !isInside || !['TXT', 'ANY'].includes(type)) return theirs
      const text = ['a`=b=c=d', 'as it is', 'rack=a1'].map((each) => `alpha.node.DOMAIN. 0 TXT "${each}"`)
      return withAnswers(theirs, (lines) => [...lines, ...text].toSorted())
    },
  },
  {
    why: 'A name that does not exist does not exist for any type (RFC 8020).',
    ours(theirs, { name }) {
      const isAbsent = /^(absent|x\.alpha)\.node|^alpha\.node\.dc2|^0a00\.addr|^zz000001\.addr/.test(name)
      return isAbsent ? withHead(theirs, (head) => head.replace('NOERROR', 'NXDOMAIN')) : theirs
    },
  },
  {
    why: 'Reverse lookups (PTR) have the TTL `node_ttl`.',
    ours: (theirs, _question, { nodeTtl }) =>
      withAnswers(theirs, (lines) => lines.map((line) => line.replace('@ 0 PTR', `@ ${nodeTtl} PTR`))),
  },
  {
    why: 'Our version number differs.',
    ours(theirs) {
      const edit = (lines: readonly string[]): string[] =>
        lines.map((line) => line.replace('consul-version=1.22.5', `consul-version=${consulVersion}`))
      const isTold = [...theirs.answers, ...theirs.additional].some((line) =>
        line.includes('consul-version='),
      )
      return isTold
        ? { ...theirs, answers: edit(theirs.answers), additional: edit(theirs.additional) }
        : theirs
    },
  },
  {
    why: 'ANY queries for a node return all of its TXT records. Consul randomly omits some.',
    ours(theirs, { name, type }) {
      const owner = name.startsWith('inner.') ? 'alpha.node.DOMAIN.' : '@'
      const [first] = theirs.answers.filter((line) => typeOf(line) === 'TXT' && line.startsWith(`${owner} `))
      if (type !== 'ANY' || !/^(alpha|inner)\.node/.test(name) || first === undefined) return theirs
      const text = ['a`=b=c=d', 'as it is', 'rack=a1'].map((each) => first.replace(/".*/, `"${each}"`))
      const others = theirs.answers.filter((line) => typeOf(line) !== 'TXT')
      return withAnswers(theirs, () => [...others, ...text].toSorted())
    },
  },
  {
    why: 'A reverse name is not an alias of the node for types other than PTR.',
    ours: (theirs, question) =>
      isReverse(question) && !['PTR', 'ANY'].includes(question.type) ? withAnswers(theirs, () => []) : theirs,
  },
  {
    why: 'Names between the domain and longer names exist (RFC 8020). Otherwise, resolvers that query label by label would stop there.',
    ours: (theirs, question) =>
      isBetween(question) || question.name.startsWith('ns.')
        ? withHead(theirs, (head) => head.replace('NXDOMAIN', 'NOERROR'))
        : theirs,
  },
  {
    why: 'Only the domain itself has SOA and NS records.',
    ours: (theirs, { name, type }) =>
      ['SOA', 'NS'].includes(type) && /^(absent|web|alpha|ns)\./.test(name)
        ? {
            ...theirs,
            head: theirs.head.replace('NOERROR', name.startsWith('absent') ? 'NXDOMAIN' : 'NOERROR'),
            answers: [],
            authority: [],
            additional: [],
          }
        : theirs,
  },
  {
    why: 'ANY queries for the domain return its SOA record instead of nothing.',
    ours(theirs, { name, type }, { soa, nodeTtl }) {
      if (type !== 'ANY' || !/^(consul|one\.test)$/.test(name)) return theirs
      const server = 'server-1.node.dc1.DOMAIN.'
      return {
        ...theirs,
        answers: [soa.replace('DOMAIN.', '@')],
        authority: [`@ ${nodeTtl} NS ${server}`],
        additional: [`${server} ${nodeTtl} A ITSELF`],
      }
    },
  },
  {
    why: 'Service names may contain dots.',
    ours(theirs, { name, type }, { nodeTtl }) {
      if (!name.startsWith('dot.ted.service')) return theirs
      const [ttl, text] = nodeTtl === 0 ? [0, ['a`=b=c=d', 'as it is', 'rack=a1']] : [7, []]
      const [node, head] = ['alpha.node.dc1.DOMAIN.', 'NOERROR qr aa rd']
      if (type !== 'SRV') {
        const answers = type === 'A' || type === 'ANY' ? [`@ ${ttl} A 10.0.0.1`] : []
        return { ...theirs, head, answers, authority: [] }
      }
      const additional = [`${node} ${ttl} A 10.0.0.1`, ...text.map((each) => `${node} ${ttl} TXT "${each}"`)]
      return { head, answers: [`@ ${ttl} SRV 1 1 80 ${node}`], authority: [], additional }
    },
  },
  {
    why: 'Negative answers contain their TTL and zone (RFC 2308). The zone must not be larger than the one that BIND asked about.',
    ours(theirs, question, { soa, isShortened }) {
      if (theirs.answers.length > 0 || !theirs.head.includes(' aa ')) return theirs
      return { ...theirs, authority: [soa.replace('DOMAIN.', partOf(question, isShortened))] }
    },
  },
]
