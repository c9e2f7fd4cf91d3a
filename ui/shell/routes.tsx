/** The views, by their paths. */
import type { ComponentChildren } from 'preact'
import { NodeList } from '../catalog/nodes.tsx'
import { ServiceList } from '../catalog/services.tsx'
import { Overview } from '../overview/overview.tsx'
import { isInDefault, viewLink } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { lazy } from '../parts/lazy.tsx'
import { useTitle } from '../parts/navigation.ts'
import { MeshOnlyInDefault } from './namespaces.tsx'

const AlertsView = lazy(async () => (await import('../alerts/alerts.tsx')).AlertsView)
const ClusterTimeline = lazy(async () => (await import('../history/cluster-timeline.tsx')).ClusterTimeline)
const ServiceDetail = lazy(async () => (await import('../catalog/service.tsx')).ServiceDetail)
const NodeDetail = lazy(async () => (await import('../catalog/node.tsx')).NodeDetail)
const ClusterGraph = lazy(async () => (await import('../graph/cluster-graph.tsx')).ClusterGraph)
const MeshView = lazy(async () => (await import('../mesh/views.tsx')).MeshView)
const FolderView = lazy(async () => (await import('../keys/folder.tsx')).FolderView)
const KeyView = lazy(async () => (await import('../keys/key.tsx')).KeyView)
const AccessView = lazy(async () => (await import('../access/views.tsx')).AccessView)
const NamespacesView = lazy(async () => (await import('../namespaces/namespaces.tsx')).NamespacesView)
const PeersView = lazy(async () => (await import('../peers/views.tsx')).PeersView)
const CallbackView = lazy(async () => (await import('../access/callback.tsx')).CallbackView)

export function View({ path }: { path: string }): ComponentChildren {
  const [section = '', ...rest] = path.split('/')
  const name = decodeURIComponent(rest[0] ?? '')
  const key = decodeURIComponent(rest.join('/'))
  switch (section) {
    case '':
      return <Overview />
    case 'alerts':
      return <AlertsView />
    case 'timeline':
      return <ClusterTimeline />
    case 'services':
      return name === '' ? <ServiceList /> : <ServiceDetail name={name} />
    case 'nodes':
      return name === '' ? <NodeList /> : <NodeDetail name={name} />
    case 'peers':
      return <PeersView rest={rest} />
    case 'graph':
      return <ClusterGraph />
    case 'intentions':
    case 'entries':
      return isInDefault() ? <MeshView section={section} rest={rest} /> : <MeshOnlyInDefault />
    case 'kv':
      return key === '' || key.endsWith('/') ? <FolderView folder={key} /> : <KeyView name={key} />
    case 'access':
      return <AccessView rest={rest} />
    case 'namespaces':
      return <NamespacesView />
    case 'oidc':
      return <CallbackView />
    default:
      return <NotFound />
  }
}

function NotFound(): ComponentChildren {
  useTitle(say('pageNotFound'))
  return (
    <>
      <h1 tabIndex={-1}>{say('pageNotFound')}</h1>
      <a href={viewLink()}>{say('overview')}</a>
    </>
  )
}
