/** Connects the engine watcher to the agent's services. */
import { type EngineAddress, engineAddress } from '../../agent/local/docker-engine.ts'
import { dialErrorText } from '../../agent/local/probes/dial.ts'
import type { Condition } from '../../base/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Stop } from '../../base/stop.ts'
import { currentBoot } from '../../base/system/boot.ts'
import type { AgentConfig } from '../../config/config.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { AgentBasics, AgentPorts, FeatureOnAgent } from '../feature.ts'
import { type Site, siteOf } from './addresses.ts'
import type { Network } from './container.ts'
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
  let reconciler: Reconciler | undefined
  let condition: Condition | undefined
  const site = (): Site => {
    const { nodeName, advertiseHost } = config
    return siteOf({ ...settingsOf(config, dockerSettings), nodeName, advertiseHost }, agentNetworks)
  }

  function start({ local, tokens }: Pick<AgentPorts, 'local' | 'tokens'>): Stop {
    const token = (): string =>
      settingsOf(config, dockerSettings).token?.reveal() ??
      tokens?.get('config_file_service_registration') ??
      ''
    noteBoot(agent, local, token())
    const services = new Reconciler(
      { local, clock, log, token, isDefined: (id) => definedIds.has(id) },
      site(),
    )
    reconciler = services
    const onListed = (all: readonly (readonly Network[])[]): void => {
      condition = undefined
      const isOwn = ({ addresses }: Network): boolean => addresses.includes(config.advertiseHost)
      agentNetworks = all.find((networks) => networks.some(isOwn)) ?? []
      services.setSite(site())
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
        hasServices: (id) => services.hasServices(id),
        onEarlyCrash: (container, ending) => services.reportCrash(container, ending),
        onContainer: (id, container, ending) => services.setContainer(id, container, ending),
      },
      services.unconfirmed,
    )
    agent.conditions.add(() => (condition ? [condition] : []))
    metrics.gauge('docker.containers', () => services.containerCount())
    metrics.gauge('docker.problems', () => services.problemCount())
    log.info('registering containers', { engine: engine.text })
    return () => {
      watcher.stop()
      services.stop()
      reconciler = undefined
    }
  }

  function reconfigure(next: AgentConfig): void {
    config = next
    definedIds = definedIdsOf(next)
    reconciler?.setSite(site())
  }

  return { start, reconfigure }
}

function noteBoot(
  { config: { dataDir }, tools }: AgentBasics,
  local: AgentPorts['local'],
  token: string,
): void {
  if (!dataDir) return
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
  return new Set(definitions.services.map(({ service }) => service.id))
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
