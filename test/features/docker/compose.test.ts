/** Containers as Compose creates them. */
import { expect, test } from 'vitest'
import {
  type Container,
  containerOf,
  type Inspection,
  remainsOf,
} from '../../../src/features/docker/container.ts'
import { planOf } from '../../../src/features/docker/plan.ts'
import { anInspection, type Wishes } from './inspections.ts'

function servicesOf(container: Container | undefined): string[] {
  if (!container) return []
  const { services, problems } = planOf(container, { nodeName: 'n1', hostAddress: '10.0.0.4', networks: [] })
  return [
    ...services.map(({ service: { name, address, port } }) => `${name} ${address}:${port}`),
    ...problems,
  ]
}

const published = { '80/tcp': ['0.0.0.0:8091'] }
const [atBridge, atHost, onHostNetwork] = [['web 172.17.0.2:80'], ['web 10.0.0.4:8091'], ['web 10.0.0.4:80']]

// prettier-ignore
test.each<[string, Wishes, string[]]>([
  ['only by Compose', { ports: { 80: [] } }, atBridge],
  ['by Compose and the image', { ports: { 80: [], '80/tcp': [] } }, atBridge],
  ['and published', { ports: { 80: [], ...published } }, atHost],
  ['and published under the short key', { ports: { 80: ['0.0.0.0:8091'], '80/tcp': [] } }, atHost],
  ['and chosen', { ports: { 80: [], ...published }, labels: { SERVICE_NAME: 'web', SERVICE_PORT: '80' } }, atHost],
  ['beside another', { ports: { 80: [], '81/tcp': [] } }, ['web-80 172.17.0.2:80', 'web-81 172.17.0.2:81']],
  ['beside UDP', { ports: { 80: [], '80/udp': [] } }, ['web-80 172.17.0.2:80', 'web-80 172.17.0.2:80']],
])('a port that is exposed %s counts once', (_, wishes, expected) => {
  expect(servicesOf(containerOf(anInspection('c', wishes)))).toEqual(expected)
})

function created(oneOff: string, wishes: Wishes): Inspection {
  const labels = { SERVICE_NAME: 'web', 'com.docker.compose.oneoff': oneOff, ...wishes.labels }
  const inspection = anInspection('c', { ...wishes, labels })
  return {
    ...inspection,
    HostConfig: { ...inspection.HostConfig, PortBindings: inspection.NetworkSettings?.Ports ?? {} },
  }
}

const checked = { labels: { SERVICE_CHECK_TCP: 'true' } }

test.each<[string, string, Wishes, string[]]>([
  ['up', 'False', {}, atBridge],
  ['up on the host network', 'False', { mode: 'host' }, onHostNetwork],
  ['run', 'True', {}, []],
  ['run with a check', 'True', checked, []],
  ['run with a HEALTHCHECK', 'True', { health: 'healthy' }, []],
  ['run --service-ports', 'True', { ports: published }, atHost],
  ['run on the host network', 'True', { mode: 'host' }, []],
  ['run on the host network with a check', 'True', { mode: 'host', ...checked }, onHostNetwork],
  ['run on the host network with a HEALTHCHECK', 'True', { mode: 'host', health: 'starting' }, onHostNetwork],
])('compose %s gives its services, and only those can crash', (_, oneOff, wishes, expected) => {
  const inspection = created(oneOff, wishes)
  expect(servicesOf(containerOf(inspection))).toEqual(expected)
  expect(servicesOf(remainsOf(inspection))).toHaveLength(expected.length)
})

test("a one-off container is not offered at the ports of its network's owner", () => {
  const owner = anInspection('vpn', { ports: published })
  const wishes = { mode: 'container:id-vpn' }
  expect(servicesOf(containerOf(created('False', wishes), owner))).toEqual(atHost)
  expect(servicesOf(containerOf(created('True', wishes), owner))).toEqual([])
})
