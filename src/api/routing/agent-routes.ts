/** The endpoints that each agent handles itself. */
import type { AgentContext } from '../agent-context.ts'
import { agentRead, agentWrite, nodeWrite, operatorRead, operatorWrite, serviceRead } from './permissions.ts'
import { answeredHere, get, put, sharing, type Route } from './route.ts'
import * as checks from '../v1/agent-checks.ts'
import * as localHealth from '../v1/agent-health.ts'
import * as members from '../v1/agent-members.ts'
import * as metrics from '../v1/agent-metrics.ts'
import { monitor } from '../v1/agent-monitor.ts'
import { readHost } from '../v1/agent-host.ts'
import * as self from '../v1/agent-self.ts'
import * as services from '../v1/agent-services.ts'
import * as events from '../v1/events.ts'

/** The routes about a single agent: the agent itself, its services and checks, and the members that it sees. */
export const agentRoutes: readonly Route<AgentContext>[] = answeredHere([
  ...sharing({ namespaces: 'shared', scope: 'cluster', permission: agentRead }, [
    get('/v1/agent/self', self.readSelf, { isLivenessProbe: true }),
    get('/v1/agent/version', self.readVersion, { permission: 'none' }),
    get('/v1/agent/host', readHost, { permission: operatorRead }),
    get('/v1/agent/metrics', metrics.read),
    get('/v1/agent/metrics/stream', metrics.stream, { isEndless: true }),
    get('/v1/agent/monitor', monitor, { isEndless: true }),
    put('/v1/agent/leave', self.leave, { permission: agentWrite }),
    put('/v1/agent/reload', self.reload, { permission: agentWrite }),
    put('/v1/agent/maintenance', services.setNodeMaintenance, {
      namespaces: 'unless-existing',
      // A host with a fixed port has one environment, and drains itself as it would without namespaces.
      needsDefaultAt: ['naming'],
      permission: nodeWrite,
      wantsCallerAddress: true,
    }),
  ]),
  get('/v1/event/list', events.list, {
    namespaces: 'default-only',
    scope: 'cluster',
    permission: 'by-record',
  }),
  ...sharing({ namespaces: 'shared', scope: 'partition' }, [
    get('/v1/agent/members', members.list, { permission: 'by-record' }),
    get('/v1/internal/consul-agents', members.listConsulAgents, {
      exposes: ['/v1/agent/members'],
      permission: 'by-record',
    }),
    put('/v1/agent/join/', members.join, { permission: agentWrite }),
    put('/v1/agent/force-leave/', members.forceLeave, { permission: operatorWrite }),
  ]),
  ...sharing({ namespaces: 'each', permission: 'by-record', wantsCallerAddress: true }, [
    get('/v1/agent/services', services.list),
    get('/v1/agent/service/', services.read),
    put('/v1/agent/service/register', services.register, { namespaceIn: ['', 'Check', 'Checks'] }),
    put('/v1/agent/service/deregister/', services.deregister),
    put('/v1/agent/service/maintenance/', services.setMaintenance),
    get('/v1/agent/checks', checks.list),
    put('/v1/agent/check/register', checks.register, { namespaceIn: [''] }),
    put('/v1/agent/check/deregister/', checks.deregister),
    ...sharing({ updatesCheck: true }, [
      put('/v1/agent/check/pass/', checks.pass),
      put('/v1/agent/check/warn/', checks.warn),
      put('/v1/agent/check/fail/', checks.fail),
      put('/v1/agent/check/update/', checks.update),
      put('/v1/agent/check/run/', checks.run, { exposes: ['/v1/agent/checks'] }),
    ]),
    get('/v1/agent/health/service/id/', localHealth.readById),
    get('/v1/agent/health/service/name/', localHealth.readByName, { permission: serviceRead }),
  ]),
])

/** Paths below these prefixes are never forwarded to a server, whether or not the endpoint exists. */
export const agentFolders: readonly string[] = ['/v1/agent/']
