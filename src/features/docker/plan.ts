/** Turns a container into the services that it should have. Pure. */
import { namespaceFault } from '../../domain/namespace.ts'
import { metadataFault, metadataPairsMax } from '../../domain/metadata.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import type { ServiceData } from '../../state/records.ts'
import { addressOf, type Site } from './addresses.ts'
import { type ContainerCheck, healthCheck, labelCheck } from './checks.ts'
import type { Container, Port } from './container.ts'
import {
  describe,
  isKnownKey,
  isNamed,
  type Labels,
  labelsFor,
  namedPorts,
  namingProblems,
  portDetails,
  type Problems,
  splitTags,
} from './labels.ts'
import { ownerKey } from '../../state/container-marks.ts'

export interface PlannedService {
  readonly service: ServiceData
  readonly checks: readonly ContainerCheck[]
  /** The ID consists of the node, the container and the port, as with registrator. */
  readonly hasDefaultId: boolean
}

export interface Plan {
  readonly services: readonly PlannedService[]
  /** Each problem names the label, its value and the remedy. */
  readonly problems: readonly string[]
  /** The guard refuses its services, or would without the trial. */
  readonly isRefused?: boolean
}

export const servicesMax = 256
const problemsMax = 20
const labelCharactersMax = 16_384

export function planOf(container: Container, site: Site): Plan {
  const fault = container.namespace && namespaceFault(container.namespace)
  if (fault) return { services: [], problems: [`proconsul.namespace: ${fault}`] }
  const plan = planServices(container, site)
  if (site.portRule?.kind !== 'naming' || container.namespace || plan.services.length === 0) return plan
  const { isTrial } = site.portRule
  const problem = `it has no namespace, which strict_namespaces ${isTrial ? 'would refuse' : 'refuses'}; add a label such as proconsul.namespace=default`
  return { services: isTrial ? plan.services : [], problems: [problem, ...plan.problems], isRefused: true }
}

function planServices(container: Container, site: Site): Plan {
  const problems: Problems = new Set(namingProblems(container))
  const services = new Map<string, PlannedService>()
  const choices = isNamed(container) ? choosePorts(container, problems) : []
  for (const choice of choices) {
    const planned = planService(container, choice, site, problems)
    if (!planned || (container.needsCheck && planned.checks.length === 0)) continue
    const { id } = planned.service
    if (services.size === servicesMax) {
      problems.add(`it has more than ${servicesMax} services; name individual ports, as in SERVICE_80_NAME`)
      break
    }
    if (!services.has(id)) services.set(id, planned)
    else
      problems.add(`several ports have the ID ${JSON.stringify(id)}; give each its own, as in SERVICE_80_ID`)
  }
  if (services.size > 0) reportUnusedLabels(container, choices, problems)
  return { services: [...services.values()], problems: [...problems].slice(0, problemsMax) }
}

interface Choice {
  readonly port: Port
  /** `SERVICE_NAME` applies to several ports, so each name ends in the number of its port. */
  readonly isOneOfSeveral: boolean
}

const isPortNumber = (number: number): boolean => Number.isInteger(number) && number > 0 && number < 65_536

/** `SERVICE_NAME` applies to `SERVICE_PORT`, else to the published ports, else to the exposed ones. */
function choosePorts(container: Container, problems: Problems): Choice[] {
  const byNumber = Map.groupBy(container.ports, ({ number }) => number)
  const withNumber = (number: number): Port[] =>
    byNumber.get(number) ?? [{ number, protocol: 'tcp', bindings: [] }]
  const labels = labelsFor(container, undefined)
  const chosen = labels.get('port')
  const published = container.ports.filter(({ bindings }) => bindings.length > 0)
  let general = published.length > 0 ? published : container.ports
  if (chosen)
    general =
      /^\d+$/.test(chosen.value) && isPortNumber(Number(chosen.value)) ? withNumber(Number(chosen.value)) : []
  if (chosen && general.length === 0) problems.add(`${describe(chosen)}; use a port from 1 to 65535`)

  const taken = new Set(general.map(({ number }) => number))
  const named = namedPorts(container).filter((number) => !taken.has(number))
  for (const number of named.filter((each) => !isPortNumber(each)))
    problems.add(`SERVICE_${number}_NAME names no port; use one from 1 to 65535`)
  const isOneOfSeveral = !chosen && general.length > 1
  const ports = [...general, ...named.filter(isPortNumber).flatMap(withNumber)]
  if (ports.length === 0 && !chosen && labels.has('name') && !labels.has('ignore'))
    problems.add('it exposes no port; set SERVICE_PORT to the port on which it listens')
  return ports.map((port) => ({ port, isOneOfSeveral }))
}

/** Otherwise a check for the wrong port would be silently dropped, and the service would count as healthy. */
function reportUnusedLabels(container: Container, choices: readonly Choice[], problems: Problems): void {
  const general = labelsFor(container, undefined).has('name')
  const used = new Set([...namedPorts(container), ...(general ? choices.map(({ port }) => port.number) : [])])
  for (const { name, port } of portDetails(container).filter((each) => !used.has(each.port))) {
    const remedy = hostPortRemedy(container, port) ?? `correct the port, or set SERVICE_${port}_NAME`
    problems.add(`${name} has no effect, because port ${port} has no service; ${remedy}`)
  }
}

/** Detects use of the host port (the 8080 in `-p 8080:80`), on which nothing listens inside the container. */
function hostPortRemedy({ ports }: Container, number: number): string | undefined {
  if (ports.some((port) => port.number === number)) return undefined
  const meant = ports.find(({ bindings }) => bindings.some(({ port }) => port === number))
  return meant && `${number} is the host port, so use the container's port ${meant.number} instead`
}

function planService(
  container: Container,
  { port, isOneOfSeveral }: Choice,
  site: Site,
  problems: Problems,
): PlannedService | undefined {
  const labels = labelsFor(container, port.number)
  const name = labels.get('name')
  if (!name || labels.has('ignore')) return undefined
  const remedy = hostPortRemedy(container, port.number)
  const fault = remedy
    ? `${name.isForPort ? name.name : 'SERVICE_PORT'} is wrong; ${remedy}`
    : faultOf(labels)
  if (fault) problems.add(fault)
  const address = fault ? undefined : addressOf(container, port, site, problems)
  if (!address) return undefined
  const suffix = port.protocol === 'tcp' ? [] : [port.protocol]
  const id = labels.get('id')?.value ?? [site.nodeName, container.name, port.number, ...suffix].join(':')
  const body = readServiceBody({
    ID: id,
    Name: isOneOfSeveral && !name.isForPort ? `${name.value}-${port.number}` : name.value,
    Tags: [...splitTags(labels.get('tags')?.value ?? ''), ...suffix],
    Address: address.host,
    Port: address.port,
    Meta: { ...metadataOf(labels, problems), [ownerKey]: container.id },
  })
  const checks = [labelCheck(id, labels, address, problems), healthCheck(id, container)]
  return {
    service: serviceRegistration(body).service,
    checks: checks.flatMap((check) => check ?? []),
    hasDefaultId: !labels.has('id'),
  }
}

function faultOf(labels: Labels): string | undefined {
  const id = labels.get('id')
  if (id?.value === 'consul') return `${describe(id)}, which belongs to the servers; choose another ID`
  const [, long] =
    [...labels].find(([key, { value }]) => isKnownKey(key) && value.length > labelCharactersMax) ?? []
  return long && `${long.name} has ${long.value.length} characters; shorten it to ${labelCharactersMax}`
}

function metadataOf(labels: Labels, problems: Problems): Record<string, string> {
  const pairs: [string, string][] = []
  for (const [key, label] of labels) {
    if (isKnownKey(key)) continue
    const fault = metadataFault(key, label.value)
    if (key.startsWith('check_'))
      problems.add(`${label.name} is unknown; use a label such as SERVICE_CHECK_HTTP or SERVICE_CHECK_TCP`)
    else if (fault) problems.add(`${label.name} cannot be metadata: ${fault}; change or remove the label`)
    else if (pairs.length < metadataPairsMax - 1) pairs.push([key, label.value])
    else problems.add(`it has more than ${metadataPairsMax - 1} metadata labels; remove some`)
  }
  return Object.fromEntries(pairs)
}
