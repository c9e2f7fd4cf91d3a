/** The methods that operators and the web UI use to inspect the cluster. */
import { fieldsOf, numberOf, textOf, type Fields } from '../../formats/msgpack/value.ts'
import {
  bodyOf,
  done,
  jsonValueOf,
  put,
  queryOf,
  read,
  readPlain,
  type Json,
  type Method,
  type Methods,
} from './method.ts'
import { overviewOf } from './overview.ts'
import { checksOf, instancesResult, nanosecondsOf, rowsOf, serviceResult } from './records.ts'
import { encodeTime } from './times.ts'

/** In the order of their numbers in serf. */
const memberStates = ['none', 'alive', 'leaving', 'left', 'failed']

const serverHealth = (json: unknown): Json => {
  const health = json as Json
  const Servers = rowsOf(health['Servers']).map((server) => ({
    ...server,
    SerfStatus: memberStates.indexOf(String(server['SerfStatus'])),
    LastContact: nanosecondsOf(server['LastContact']),
    StableSince: encodeTime(server['StableSince']),
  }))
  return { ...health, Servers }
}

/** Consul groups the fields of a server by their origin. */
function serverState({
  Status,
  Healthy,
  StableSince,
  LastContact,
  LastTerm,
  LastIndex,
  ...server
}: Json): Json {
  return {
    Server: { ...server, IsLeader: Status === 'leader' },
    State: Status,
    Stats: { LastContact: nanosecondsOf(LastContact), LastTerm, LastIndex },
    Health: { Healthy, StableSince: encodeTime(StableSince) },
  }
}

function autopilotState(json: unknown): Json {
  const { Healthy, FailureTolerance, Leader, Voters, Servers } = json as Json
  const servers = Object.entries(Servers as Record<string, Json>)
  return {
    Healthy,
    FailureTolerance,
    Leader,
    Voters,
    Servers: Object.fromEntries(servers.map(([id, server]) => [id, serverState(server)])),
  }
}

const autopilotSettings = (json: unknown): Json => {
  const { LastContactThreshold, ServerStabilizationTime, ...others } = (json ?? {}) as Json
  return {
    ...others,
    LastContactThreshold: nanosecondsOf(LastContactThreshold),
    ServerStabilizationTime: nanosecondsOf(ServerStabilizationTime),
  }
}

const removePeer: Method = {
  request: ({ Datacenter, ID, Address }) => ({
    method: 'DELETE',
    path: '/v1/operator/raft/peer',
    query: queryOf({ dc: textOf(Datacenter), id: textOf(ID), address: textOf(Address) }),
  }),
  result: done,
}

const nodeResult = ({ Services, Checks, ...node }: Json): Json => ({
  ...node,
  Services: rowsOf(Services).map(serviceResult),
  Checks: checksOf(Checks),
})

/** Every instance of every service, or those of one kind, from a list of nodes. */
function instancesOn(json: unknown, { Datacenter, UseServiceKind, ServiceKind }: Fields): readonly Json[] {
  const isWanted = ({ Kind = '' }: Json): boolean => UseServiceKind !== true || Kind === textOf(ServiceKind)
  return rowsOf(json).flatMap(({ Services, Checks, ...node }) =>
    rowsOf(Services)
      .filter(isWanted)
      .map((Service) => ({
        Node: { ...node, Datacenter },
        Service,
        Checks: rowsOf(Checks).filter(({ ServiceID }) => ServiceID === '' || ServiceID === Service['ID']),
      })),
  )
}

const keyringMethods: Readonly<Record<string, string>> = {
  list: 'GET',
  install: 'POST',
  use: 'PUT',
  remove: 'DELETE',
}

export const administrationMethods: Methods = {
  'Operator.RaftGetConfiguration': readPlain('/v1/operator/raft/configuration'),
  'Operator.RaftRemovePeerByID': removePeer,
  'Operator.RaftRemovePeerByAddress': removePeer,
  'Operator.ServerHealth': {
    ...readPlain('/v1/operator/autopilot/health'),
    result: serverHealth,
    // Not all servers are healthy.
    expects: [429],
  },
  'Operator.AutopilotState': { ...readPlain('/v1/operator/autopilot/state'), result: autopilotState },
  'Operator.AutopilotGetConfiguration': {
    ...readPlain('/v1/operator/autopilot/configuration'),
    result: autopilotSettings,
  },
  'Operator.AutopilotSetConfiguration': {
    request: ({ Datacenter, Config, CAS }) => ({
      ...put('/v1/operator/autopilot/configuration', jsonValueOf(fieldsOf(Config))),
      query: queryOf({
        dc: textOf(Datacenter),
        cas: CAS === true && String(numberOf(fieldsOf(Config)['ModifyIndex'])),
      }),
    }),
    result: (json) => json === true,
  },
  'Operator.Usage': read(
    '/v1/operator/usage',
    (json) => json as Json,
    ({ Global }) => ({ global: Global === true }),
  ),

  'Internal.CatalogOverview': {
    ...readPlain('/v1/internal/ui/nodes'),
    result: (json) => overviewOf(rowsOf(json)),
  },
  'Internal.NodeDump': read('/v1/internal/ui/nodes', (json) => ({ Dump: rowsOf(json).map(nodeResult) })),
  'Internal.NodeInfo': read('/v1/internal/ui/node/{Node}', (json) => ({
    Dump: json ? [nodeResult(json as Json)] : null,
  })),
  'Internal.ServiceDump': read('/v1/internal/ui/nodes', (json, args) => ({
    Nodes: instancesResult(instancesOn(json, args)),
  })),
  'Internal.KeyringOperation': {
    request: ({ Operation, Key, RelayFactor, LocalOnly }) => ({
      method: keyringMethods[textOf(Operation)] ?? 'GET',
      path: '/v1/operator/keyring',
      query: queryOf({ 'relay-factor': numberOf(RelayFactor), 'local-only': LocalOnly === true && 'true' }),
      body: bodyOf(jsonValueOf({ Key })),
    }),
    result: (Responses) => ({ Responses }),
  },
}
