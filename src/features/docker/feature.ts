/** Registers the containers of this host as services, from the labels that registrator introduced. */
import type { LocalAgent } from '../../ports/local-services.ts'
import { definitionsIn } from '../../config/definitions.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { AgentBasics, Feature, FeatureOnAgent } from '../feature.ts'
import { ownerOf } from '../../state/container-marks.ts'
import { dockerMetrics } from './metrics.ts'
import { dockerSettings } from './settings.ts'

export const docker: Feature = {
  name: 'docker',
  namespaces: 'shared',
  settings: dockerSettings,
  metrics: dockerMetrics,
  open: (agent) =>
    settingsOf(agent.config, dockerSettings).register
      ? import('./on-agent.ts').then(({ openDocker }) => openDocker(agent))
      : Promise.resolve(removeLeftovers(agent)),
}

/** Nothing else would remove the services that the agent saved while the feature was enabled. */
function removeLeftovers({ config, tools }: AgentBasics): FeatureOnAgent {
  const removeIn = (namespace: string | undefined, local: LocalAgent | undefined): void => {
    const defined = definitionsIn(config.definitions, namespace).services
    for (const service of local?.services().values() ?? []) {
      if (!ownerOf(service) || defined.some((each) => each.service.id === service.id)) continue
      local
        ?.deregisterService(service.id)
        .catch((error: unknown) => tools.log.error("could not persist a container's removal", { error }))
    }
  }
  return {
    start({ local, locals }) {
      removeIn(undefined, local)
      for (const name of locals.names()) removeIn(name, locals.get(name))
      return () => {}
    },
  }
}
