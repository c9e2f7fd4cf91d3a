/** Discovers Amazon EC2 instances by tag, or Amazon ECS tasks. */
import { XMLParser } from 'fast-xml-parser'
import type { CloudSearch } from '../config/clouds.ts'
import { jsonFrom, textFrom, type CloudRequest, type CloudContext } from './ask.ts'
import { credentialsFor } from './aws-credentials.ts'
import { regionFor } from './aws-host.ts'
import { ownEndpointOf, publicEndpointOf, signed, type AwsCredentials } from './aws-request.ts'
import type { FindAddresses } from './discover.ts'

type Options = CloudSearch['options']

interface Caller {
  readonly cloud: CloudContext
  readonly region: string
  readonly credentials: AwsCredentials
  readonly options: Options
}

export const findAddresses: FindAddresses = async (options, cloud) => {
  const region = options['region'] ?? (await regionFor(cloud))
  const credentials = await credentialsFor(options, region, cloud)
  const caller = { cloud, region, credentials, options }
  return options['service'] === 'ecs' ? addressesOfTasks(caller) : addressesOfInstances(caller)
}

function requestTo(
  { cloud, region, credentials, options }: Caller,
  service: 'ec2' | 'ecs',
  request: { readonly headers: Readonly<Record<string, string>>; readonly body: string },
): Promise<CloudRequest> {
  const url = options['endpoint'] ?? ownEndpointOf(service, cloud) ?? publicEndpointOf(service, region)
  return signed({ ...request, url, method: 'POST' }, { service, region, credentials })
}

interface Interface {
  readonly ipv6AddressesSet?: List<{ readonly ipv6Address?: string }>
}

interface Instance {
  readonly privateIpAddress?: string
  readonly ipAddress?: string
  readonly networkInterfaceSet?: List<Interface>
}

/** The XML parser returns an empty list as an empty string. */
type List<T> = '' | { readonly item: readonly T[] }

interface Instances {
  readonly DescribeInstancesResponse?: {
    readonly reservationSet: List<{ readonly instancesSet: List<Instance> }>
    readonly nextToken?: string
  }
}

const itemsOf = <T>(list: List<T> | undefined): readonly T[] => (list ? list.item : [])

async function addressesOfInstances(caller: Caller): Promise<readonly string[]> {
  const { tag_key, tag_value = '', addr_type } = caller.options
  const parser = new XMLParser({ parseTagValue: false, isArray: (name) => name === 'item' })
  const found: string[] = []
  let nextToken = ''
  do {
    const body = new URLSearchParams({
      Action: 'DescribeInstances',
      Version: '2016-11-15',
      'Filter.1.Name': `tag:${tag_key}`,
      'Filter.1.Value.1': tag_value,
      'Filter.2.Name': 'instance-state-name',
      'Filter.2.Value.1': 'running',
      MaxResults: '1000',
      ...(nextToken && { NextToken: nextToken }),
    }).toString()
    const headers = { 'Content-Type': 'application/x-www-form-urlencoded; charset=utf-8' }
    const text = await textFrom(caller.cloud, await requestTo(caller, 'ec2', { headers, body }))
    const { DescribeInstancesResponse: page } = parser.parse(text) as Instances
    if (!page) throw new Error('EC2 did not return a list of instances')
    const instances = itemsOf(page.reservationSet).flatMap(({ instancesSet }) => itemsOf(instancesSet))
    found.push(...instances.flatMap((instance) => addressesOf(instance, addr_type)))
    nextToken = page.nextToken ?? ''
  } while (nextToken !== '')
  return found
}

function addressesOf(instance: Instance, type = 'private_v4'): readonly string[] {
  const { privateIpAddress, ipAddress, networkInterfaceSet } = instance
  if (type === 'public_v6') {
    return itemsOf(networkInterfaceSet).flatMap(({ ipv6AddressesSet }) =>
      itemsOf(ipv6AddressesSet).flatMap(({ ipv6Address }) => ipv6Address || []),
    )
  }
  const address = type === 'public_v4' ? ipAddress : privateIpAddress
  return address ? [address] : []
}

interface Tasks {
  readonly tasks?: readonly {
    readonly desiredStatus?: string
    readonly tags?: readonly { readonly key?: string; readonly value?: string }[]
    readonly attachments?: readonly {
      readonly details?: readonly { readonly name?: string; readonly value?: string }[]
    }[]
  }[]
}

/** The maximum number of tasks that one request may describe. */
const tasksMax = 100

async function addressesOfTasks(caller: Caller): Promise<readonly string[]> {
  const { ecs_cluster, ecs_family: family, tag_key, tag_value } = caller.options
  const clusters = ecs_cluster ? [ecs_cluster] : await listAll(caller, 'ListClusters', 'clusterArns', {})
  const found: string[] = []
  for (const cluster of clusters) {
    const filter = { cluster, desiredStatus: 'RUNNING', ...(family && { family }) }
    const all = await listAll(caller, 'ListTasks', 'taskArns', filter)
    for (let at = 0; at < all.length; at += tasksMax) {
      const wanted = { cluster, include: ['TAGS'], tasks: all.slice(at, at + tasksMax) }
      const { tasks = [] } = await askEcs<Tasks>(caller, 'DescribeTasks', wanted)
      const matching = tasks.filter(
        ({ tags = [], desiredStatus }) =>
          desiredStatus === 'RUNNING' &&
          tags.some(({ key, value }) => key === tag_key && value === tag_value),
      )
      for (const { attachments = [] } of matching) {
        const details = attachments.flatMap(({ details: each = [] }) => each)
        const address = details.find(({ name }) => name === 'privateIPv4Address')?.value
        if (address) found.push(address)
      }
    }
  }
  return found
}

async function listAll(
  caller: Caller,
  action: string,
  field: 'clusterArns' | 'taskArns',
  filter: object,
): Promise<readonly string[]> {
  const found: string[] = []
  let nextToken: string | undefined
  do {
    const page: { readonly nextToken?: string } & { readonly [name in typeof field]?: readonly string[] } =
      await askEcs(caller, action, { ...filter, ...(nextToken && { nextToken }) })
    found.push(...(page[field] ?? []))
    nextToken = page.nextToken
  } while (nextToken)
  return found
}

async function askEcs<T>(caller: Caller, action: string, input: object): Promise<T> {
  const headers = {
    'Content-Type': 'application/x-amz-json-1.1',
    'X-Amz-Target': `AmazonEC2ContainerServiceV20141113.${action}`,
  }
  return jsonFrom(caller.cloud, await requestTo(caller, 'ecs', { headers, body: JSON.stringify(input) }))
}
