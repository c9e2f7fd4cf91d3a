/** Connects the engine watcher to the agent's services. */
import { listSome } from '../../base/list-some.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import { pathIn } from '../../namespaces/agent/folders.ts'
import { defaultNamespace, type PortRule } from '../../domain/namespace.ts'
import { Reconcilers } from './reconcilers.ts'
import { type EngineAddress, engineAddress } from '../../agent/local/docker-engine.ts'
import { dialErrorText } from '../../agent/local/probes/dial.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Stop } from '../../base/stop.ts'
import { currentBoot } from '../../system/boot.ts'
import type { AgentConfig } from '../../config/config.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { AgentBasics, AgentPorts, FeatureOnAgent } from '../feature.ts'
import { type Site, siteOf } from './addresses.ts'
import type { Network } from './container.ts'
import { KeptMaintenance } from './maintenance.ts'
import { holdBackAfterReboot } from './reboot.ts'
import { Reconciler } from './reconciler.ts'
import { dockerSettings } from './settings.ts'
import { ContainerWatcher } from './watcher.ts'

export function openDocker(
  agent: AgentBasics,
  engine = configuredEngine(),
): Required<Pick<FeatureOnAgent, 'start' | 'reconfigure'>> {
  const { clock, metrics } = agent.tools
  const log = agent.tools.log.child({ area: 'docker' })
  let { config } = agent
  let definedIds = definedIdsOf(config)
  let agentNetworks: readonly Network[] = []
  let reconcilers: Reconcilers | undefined
  let condition: Condition | undefined
  const site = (): Site => ({ ...configuredSite(config, agentNetworks), portRule: agent.config.portRule })

  function start({ locals, tokens }: Pick<AgentPorts, 'locals' | 'tokens'>): Stop {
    const token = (): string =>
      settingsOf(config, dockerSettings).token?.reveal() ??
      tokens?.get('config_file_service_registration') ??
      ''
    const open = (name: string, local: LocalAgent): Reconciler => {
      const dataDir = name === defaultNamespace ? agent.config.dataDir : pathIn(agent.config, name)
      if (dataDir) noteBoot(agent, dataDir, local, token())
      const maintenance = new KeptMaintenance({ local, dataDir, log })
      const isDefined = (id: string): boolean => definedIds.has(`${name} ${id}`)
      return new Reconciler({ local, clock, log, token, isDefined, maintenance }, site())
    }
    const services = (reconcilers = new Reconcilers({ locals, open, log }))
    const onListed = (all: readonly (readonly Network[])[]): void => {
      condition = undefined
      const isOwn = ({ addresses }: Network): boolean => addresses.includes(config.advertiseHost)
      agentNetworks = all.find((networks) => networks.some(isOwn)) ?? []
      for (const each of services.all()) each.setSite(site())
      services.renewResults()
    }
    const onError = (error: Error, id?: string): void => {
      if (id === undefined) condition = unreachable(engine, error)
      else if (!isShuttingDown(error))
        log.warn('could not inspect a container; its services are left unchanged', { container: id, error })
    }
    const watcher = new ContainerWatcher(
      {
        engine,
        clock,
        onListed,
        onError,
        hasServices: (id) => services.all().some((each) => each.hasServices(id)),
        onEarlyCrash: (container, ending) => services.reportCrash(container, ending),
        onContainer: (id, container, ending) => services.setContainer(id, container, ending),
      },
      services.all().flatMap(({ unconfirmed }) => [...unconfirmed]),
    )
    agent.conditions.add(() => (condition ? [condition] : []))
    agent.conditions.add(() => refusals(services, agent.config.portRule))
    metrics.gauge('docker.containers', () => services.sum((each) => each.containerCount()))
    metrics.gauge('docker.problems', () => services.sum((each) => each.problemCount()))
    log.info('registering containers', { engine: engine.text })
    return () => {
      watcher.stop()
      services.stop()
      reconcilers = undefined
    }
  }

  function reconfigure(next: AgentConfig): void {
    config = next
    definedIds = definedIdsOf(next)
    for (const each of reconcilers?.all() ?? []) each.setSite(site())
  }

  return { start, reconfigure }
}

function configuredSite(config: AgentConfig, agentNetworks: readonly Network[]): Site {
  const { nodeName, advertiseHost } = config
  return siteOf({ ...settingsOf(config, dockerSettings), nodeName, advertiseHost }, agentNetworks)
}

function noteBoot({ tools }: AgentBasics, dataDir: string, local: LocalAgent, token: string): void {
  holdBackAfterReboot({ local, dataDir, boot: currentBoot(), token }).catch((error: unknown) =>
    tools.log.error("could not save the host's boot ID for its containers", { error }),
  )
}

/** An engine that is shutting down refuses new connections, but still sends events for the containers that it stops. */
function isShuttingDown({ code }: NodeJS.ErrnoException): boolean {
  return code === 'ENOENT' || code === 'ECONNREFUSED'
}

function configuredEngine(): EngineAddress {
  try {
    return engineAddress()
  } catch (error) {
    throw failure('agent.cannot-start', { reason: `docker.register: ${(error as Error).message}` })
  }
}

function definedIdsOf({ definitions }: AgentConfig): ReadonlySet<string> {
  return new Set(
    definitions.services.map(({ service, namespace = defaultNamespace }) => `${namespace} ${service.id}`),
  )
}

function unreachable({ text }: EngineAddress, error: Error): Condition {
  const remedy =
    (error as NodeJS.ErrnoException).code === 'EACCES'
      ? "Add the agent's user to the socket's group; in the image, set CONSUL_GID to that group"
      : 'Start Docker, or correct DOCKER_HOST; an agent in a container needs the socket as a volume'
  const reason = dialErrorText(error, text)
  return {
    code: 'docker-unreachable',
    message: `The agent cannot watch the container engine at ${text} (${reason}), so container services are left unchanged. ${remedy}`,
  }
}

const refusedShownMax = 5

/** A deployment that drops the label looks like an orderly stop, so no other alert would fire. */
function refusals(services: Reconcilers, { isTrial }: PortRule): readonly Condition[] {
  const names = services.all().flatMap((each) => each.refusedNames())
  if (names.length === 0) return []
  const shown = listSome(names.toSorted(), refusedShownMax)
  const message = `strict_namespaces ${isTrial ? 'would refuse' : 'refuses'} the services of containers without a namespace: ${shown}. Create them again with a label such as proconsul.namespace=default`
  return [{ code: 'container-refused', message }]
}
