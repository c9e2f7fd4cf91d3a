/** Registers the pods of a Kubernetes cluster, and creates Services in it for instances outside the cluster. */
import { settingsOf } from '../../config/feature-settings.ts'
import type { Feature } from '../feature.ts'
import { kubernetesMetrics } from './metrics.ts'
import { kubernetesSettings } from './settings.ts'

export const kubernetes: Feature = {
  name: 'kubernetes',
  namespaces: 'each',
  settings: kubernetesSettings,
  metrics: kubernetesMetrics,
  open(agent) {
    if (settingsOf(agent.config, kubernetesSettings).node === undefined) return undefined
    return import('./on-agent.ts').then(({ openKubernetes }) => openKubernetes(agent))
  },
  server: () => import('./server.ts'),
}
