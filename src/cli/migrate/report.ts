/** The result of an inspection, as text and as JSON. Pure. */
import { listSome } from '../../base/list-some.ts'
import type { Content } from './content.ts'
import { isServer, movesWithOthers, type Facts, type Finding, type Importance } from './findings.ts'

export interface Report {
  readonly address: string
  readonly facts: Facts
  readonly findings: readonly Finding[]
  /** The command to type next. */
  readonly next: string
}

const headings: Readonly<Record<Importance, string>> = {
  solve: 'To solve first',
  lost: 'Stays behind',
  different: 'Behaves differently',
}

export function reportText({ address, facts, findings, next }: Report): string {
  const { Version, Datacenter } = facts.consul.Config
  const servers = facts.members.filter(isServer).length
  const clients = facts.members.length - servers
  const title = `Consul ${Version} at ${address}: datacenter ${Datacenter}, ${counted(servers, 'server')}, ${counted(clients, 'client')}`
  const sections = Object.entries(headings).map(([importance, heading]) => {
    const items = findings.filter((each) => each.importance === importance)
    return items.length > 0 && [`${heading}:`, ...items.map((each) => `  * ${sentence(each)}`)].join('\n')
  })
  const copied = `Will be copied:\n  ${countsText(facts.survey.content)}`
  const advice = facts.ours
    ? 'Nothing was changed. To copy everything and follow changes:'
    : 'Nothing was changed. Start the new servers with new data directories and without joining Consul, then:'
  const last = movesWithOthers(facts)
    ? 'Nothing was changed. Follow "Move a federation" in docs/reference/moving-from-consul.md.'
    : `${advice}\n  ${next}`
  return `${[title, ...sections.filter(Boolean), copied, last].join('\n\n')}\n`
}

export function reportJson({ address, facts, findings, next }: Report): string {
  const { Version, Datacenter } = facts.consul.Config
  const servers = facts.members.filter(isServer).length
  const shown = {
    Consul: {
      Address: address,
      Version,
      Datacenter,
      Servers: servers,
      Clients: facts.members.length - servers,
    },
    Records: Object.fromEntries(facts.survey.content.counts),
    Findings: findings.map(({ importance, text, names }) => ({
      Importance: importance,
      Text: text,
      Names: names,
    })),
    Next: movesWithOthers(facts) ? '' : next,
  }
  return `${JSON.stringify(shown, undefined, 2)}\n`
}

/** `1,204 keys, 3 locks`, or `nothing`. */
export function countsText(content: Content): string {
  const counts = content.counts.map(([part, count]) => counted(count, part))
  return counts.length > 0 ? counts.join(', ') : 'nothing'
}

function counted(count: number, what: string): string {
  const many = what.endsWith('y') && !what.endsWith('key') ? `${what.slice(0, -1)}ies` : `${what}s`
  return `${count.toLocaleString('en')} ${count === 1 ? what : many}`
}

const namesMax = 5

function sentence({ text, names }: Finding): string {
  return names.length > 0 ? `${text}: ${namesText(names)}` : text
}

export function namesText(names: readonly string[]): string {
  return listSome(names, namesMax)
}
