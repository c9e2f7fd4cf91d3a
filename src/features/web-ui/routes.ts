import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type * as handlers from './handlers.ts'

type WebUiApi = typeof handlers

const { get } = featureRoutes<WebUiApi, RegistryContext>()

export const webUiRoutes: readonly FeatureRoute<WebUiApi, RegistryContext>[] = [
  get('/v1/internal/ui/leaders', (api) => api.listLeaders, {
    namespaces: 'shared',
    permission: 'by-record',
    exposes: ['/v1/status/leader', '/v1/catalog/nodes'],
  }),
  get('/v1/internal/ui/namespaces', (api) => api.listNamespaces, {
    namespaces: 'shared',
    permission: 'by-record',
    exposes: ['/v1/health/state/', '/v1/health/service/', '/v1/health/node/'],
  }),
  get('/v1/internal/ui/peers', (api) => api.listPeers, {
    namespaces: 'each',
    permission: 'by-record',
    exposes: ['/v1/peerings', '/v1/health/service/'],
  }),
  get('/v1/internal/ui/changes-before', (api) => api.listChangesBefore, {
    namespaces: 'each',
    permission: 'by-record',
    exposes: [
      '/v1/kv/',
      '/v1/config/',
      '/v1/connect/intentions',
      '/v1/catalog/service/',
      '/v1/health/service/',
    ],
  }),
  ...sharing({ namespaces: 'each', permission: 'by-record', exposes: ['/v1/kv/'] }, [
    get('/v1/internal/ui/key-changes', (api) => api.listKeyChanges),
    get('/v1/internal/ui/folder', (api) => api.readFolder),
  ]),
]
