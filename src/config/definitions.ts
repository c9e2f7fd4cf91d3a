/** Services and checks in configuration files. They have the same format as registration requests. */
import { defaultNamespaceSetting, reportUnnamed } from './namespace.ts'
import { defaultNamespace, meshFault, namespaceFault } from '../domain/namespace.ts'
import { readServiceBody, serviceRegistration } from '../consul-json/agent-service-body.ts'
import { checkDefinition, readCheckBody } from '../consul-json/check-body.ts'
import { decodeTrusted, isVoid, type Reader } from '../records/decode.ts'
import { failure, RegistryError } from '../base/failure.ts'
import type { CheckDefinition, ServiceRegistration } from '../ports/local-services.ts'
import type { Choices } from './choices.ts'
import { portRangeOf } from './converters.ts'
import { adviseOnCheck, asInFiles } from './definition-advice.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting } from './setting.ts'
import { isObject, spellingOf, type Block } from './values.ts'

/** Definitions in the files of this host. They are removed when the files no longer contain them. */
export interface Definitions {
  readonly services: readonly (ServiceRegistration & Placed)[]
  /** Checks of the host, or of services that are defined here or registered already. */
  readonly checks: readonly (CheckDefinition & Placed)[]
}

interface Placed {
  /** Undefined in `default`, which also runs the checks of the whole host. */
  readonly namespace?: string
}

export function definitionsIn({ services, checks }: Definitions, namespace: string | undefined): Definitions {
  const isInside = (placed: Placed): boolean => placed.namespace === namespace
  return { services: services.filter(isInside), checks: checks.filter(isInside) }
}

const blockSettings = {
  service: setting('service', {
    kind: 'blocks',
    help: 'A service on this host, with its checks',
    example: '{ name = "web", port = 80 }',
    reloads: true,
  }),
  services: setting('services', {
    kind: 'blocks',
    help: 'Several services',
    example: '[{ name = "web", port = 80 }, { name = "db", port = 5432 }]',
    reloads: true,
  }),
  check: setting('check', {
    kind: 'blocks',
    help: 'A check of this host or of one of its services',
    example: '{ name = "ssh", tcp = "127.0.0.1:22", interval = "10s" }',
    reloads: true,
  }),
  checks: setting('checks', {
    kind: 'blocks',
    help: 'Several checks',
    example: '[{ name = "ssh", tcp = "127.0.0.1:22", interval = "10s" }]',
    reloads: true,
  }),
}

export const definitions = rule(blockSettings, (_, resolver) => resolveDefinitions(resolver))

/** For sidecars without a port. */
export const sidecarPorts = rule(
  {
    min: setting('ports.sidecar_min_port', {
      kind: 'number',
      default: 21_000,
      max: 65_535,
      help: 'First port that the agent assigns to sidecars without one; 0 assigns none',
      example: '20000',
    }),
    max: setting('ports.sidecar_max_port', {
      kind: 'number',
      default: 21_255,
      max: 65_535,
      help: 'Last port that the agent assigns to sidecars',
      example: '31255',
    }),
  },
  (ends, resolver) => portRangeOf('ports.sidecar', ends, resolver),
  { debug: (range) => ({ ConnectSidecarMinPort: range?.min ?? 0, ConnectSidecarMaxPort: range?.max ?? 0 }) },
)

/** The services in the files, each as the body of a registration request. */
export function serviceBodies(choices: Choices): Block[] {
  return serviceBlocks(choices).map(serviceBody)
}

const serviceBlocks = (choices: Choices): Block[] => [
  ...(choices.get(blockSettings.service) ?? []),
  ...(choices.get(blockSettings.services) ?? []),
]

const serviceBody = (block: Block): Block => withSidecar(asRequest(straighten(block) as Block))

const asRequest = (service: Block): Block => withWeights(withCheckLast(service))

function withSidecar(service: Block): Block {
  const within = (block: Block, folded: string, change: (inner: Block) => Block): Block => {
    const [name, inner] = Object.entries(block).find(([key]) => fold(key) === folded) ?? []
    return name !== undefined && isObject(inner) ? { ...block, [name]: change(inner) } : block
  }
  return within(service, 'connect', (connect) => within(connect, 'sidecarservice', asRequest))
}

const fold = (name: string): string => name.replaceAll('_', '').toLowerCase()

/** The default weight is 1 in a file and 0 in a request. */
function withWeights(service: Block): Block {
  const name = spellingOf(service, 'weights')
  const weights = name === undefined ? undefined : service[name]
  if (name === undefined || !isObject(weights)) return service
  const missing = ['passing', 'warning'].filter((each) => spellingOf(weights, each) === undefined)
  return { ...service, [name]: { ...weights, ...Object.fromEntries(missing.map((each) => [each, 1])) } }
}

/**
 * In a request, `check` is the first of all checks of a service. In a file it is the last, which affects its number.
 */
function withCheckLast(service: Block): Block {
  const [one, several] = [spellingOf(service, 'check'), spellingOf(service, 'checks')]
  if (one === undefined || several === undefined) return service
  const { [one]: check, [several]: checks, ...others } = service
  return { ...others, checks: [checks ?? [], check ?? []].flat() }
}

function resolveDefinitions(resolver: Resolver): Definitions {
  const { choices } = resolver
  const agentDefault = resolver.get(defaultNamespaceSetting)
  const checkBlocks = [
    ...(choices.get(blockSettings.check) ?? []),
    ...(choices.get(blockSettings.checks) ?? []),
  ]
  const warn = (warning: string): void => void choices.warnings.push(warning)
  /** By file: the first service without a check. */
  const neighbours = new Map<string | undefined, string>()
  return {
    services: each(choices, { what: 'service', blocks: serviceBlocks(choices) }, (block) => {
      const { named, rest } = takeNamespace(serviceBody(block))
      const registration = readService(rest, warn)
      const file = choices.fileOf(block)
      const isUnchecked = registration.checks.length === 0
      if (isUnchecked && !neighbours.has(file)) neighbours.set(file, registration.service.id)
      if (named === undefined) reportUnnamed(resolver, placeOf(choices, 'service', block))
      return placedService(registration, named ?? agentDefault)
    }),
    checks: each(choices, { what: 'check', blocks: checkBlocks }, (block) => {
      const { named, rest } = takeNamespace(straighten(block) as Block)
      const body = decode(rest, readCheckBody)
      // Registrations over HTTP need a name. In files, Consul requires either a name or an ID.
      if (!(body.Name || body.CheckID || body.ID))
        throw failure('api.bad-request', { reason: 'Missing check name' })
      const definition = checkDefinition(body, 'Bad check status')
      adviseOnCheck(definition, neighbours.get(choices.fileOf(block)), warn)
      if (named === undefined) refuseAmbiguousAlias(definition, agentDefault)
      if (named === undefined && definition.serviceId)
        reportUnnamed(resolver, placeOf(choices, 'check', block))
      return placedCheck(definition, named ?? (definition.serviceId ? agentDefault : defaultNamespace))
    }),
  }
}

function takeNamespace(block: Block): { readonly named: string | undefined; readonly rest: Block } {
  const { [spellingOf(block, 'namespace') ?? 'namespace']: named, ...rest } = block
  if (typeof named !== 'string' || named === '') return { named: undefined, rest: block }
  const reason = namespaceFault(named)
  if (reason !== undefined) throw failure('api.bad-request', { reason })
  return { named, rest }
}

function placedService(registration: ServiceRegistration, namespace: string): ServiceRegistration & Placed {
  if (namespace === defaultNamespace) return registration
  const reason = meshFault((registration.sidecar ?? registration).service, namespace)
  if (reason !== undefined) throw failure('api.bad-request', { reason })
  return { ...registration, namespace }
}

/** The host's checks run in `default`, so a namesake there would decide the health of all services here. */
function refuseAmbiguousAlias({ serviceId, action }: CheckDefinition, agentDefault: string): void {
  if (serviceId || action.kind !== 'alias' || agentDefault === defaultNamespace) return
  const reason = `a check of the host would look for ${JSON.stringify(action.service || action.node)} in the namespace default, not in "${agentDefault}"; add service_id, or namespace = "default"`
  throw failure('api.bad-request', { reason })
}

function placedCheck(check: CheckDefinition, namespace: string): CheckDefinition & Placed {
  if (namespace === defaultNamespace) return check
  if (check.serviceId) return { ...check, namespace }
  const reason = `a check of the host applies in all namespaces, not only in "${namespace}"; remove namespace, or add service_id`
  throw failure('api.bad-request', { reason })
}

/** Consul ignores a `proxy` without values, which tools write for ordinary services too. */
function readService(block: Block, warn: (warning: string) => void): ServiceRegistration {
  const settings = Object.entries(block).filter(([name, value]) => fold(name) !== 'proxy' || !isVoid(value))
  return serviceRegistration(asInFiles(decode(Object.fromEntries(settings), readServiceBody), warn))
}

interface Source {
  readonly what: 'service' | 'check'
  readonly blocks: readonly Block[]
}

/** Skips invalid definitions, and reports each with the service or check and its file. */
function each<T>(choices: Choices, { what, blocks }: Source, read: (block: Block) => T): T[] {
  return blocks.flatMap((block) => {
    try {
      return [read(block)]
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      choices.problems.push(`Failed to register ${placeOf(choices, what, block)}: ${error.message}`)
      return []
    }
  })
}

function placeOf(choices: Choices, what: Source['what'], block: Block): string {
  const id = Object.entries(block).find(([key]) => /^(name|id|checkid|check_id)$/i.test(key))?.[1] ?? ''
  return `${what} ${JSON.stringify(id)} in ${choices.fileOf(block)}`
}

function decode<T>(block: Block, read: Reader<T>): T {
  return decodeTrusted(Buffer.from(JSON.stringify(block)), read, 'invalid definition')
}

/** Fields that are lists of objects. */
const lists = new Set(['checks', 'ports', 'upstreams', 'paths', 'envoyextensions'])

/**
 * Requests use nanoseconds for numbers without a unit. `interval = 10` in a file would mean seconds, so a unit is
 * required.
 */
const times = new Set(['ttl', 'interval', 'timeout', 'deregistercriticalserviceafter'])

/** HCL does not distinguish between an object and a list with one object, so this depends on the field. */
function straighten(value: unknown, isFreeForm = false): unknown {
  if (Array.isArray(value)) return value.map((item) => straighten(item, isFreeForm))
  if (!isObject(value)) return value
  const fields = Object.entries(value).map(([name, field]) => {
    // The keys in a proxy's `config` are free-form.
    const folded = isFreeForm ? 'config' : fold(name)
    if (typeof field === 'number' && times.has(folded)) return [name, String(field)]
    const isList = lists.has(folded)
    if (isList) return [name, isObject(field) ? [straighten(field)] : straighten(field)]
    const only =
      Array.isArray(field) && field.length === 1 && isObject(field[0]) ? (field[0] as unknown) : field
    return [name, straighten(only, folded === 'config')]
  })
  return Object.fromEntries(fields) as unknown
}
