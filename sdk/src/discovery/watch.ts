import type { Client } from '../client.ts'
import type { HealthOptions } from '../api/catalog.ts'
import type { Reply } from '../api/read.ts'
import type { HealthEntry } from '../records/catalog.ts'
import { ApiError } from '../transport/errors.ts'
import { atPort, instanceOf, isUsable, type Instance } from './instance.ts'
import { withoutWithdrawn, type Found } from './traffic.ts'

export interface FindOptions extends Omit<HealthOptions, 'index' | 'waitMs'> {
  /** Include all instances, also those that are critical or in maintenance. */
  readonly critical?: boolean | undefined
  /** Include instances whose weight an override has set to 0, although others can take their requests. */
  readonly zeroWeight?: boolean | undefined
  /** The name of a port to use instead of the default one. Instances without it are left out. */
  readonly port?: string | undefined
}

function usable(
  name: string,
  { data, isFiltered }: Reply<readonly HealthEntry[]>,
  { critical = false, zeroWeight = false, port }: FindOptions,
): readonly Instance[] {
  if (isFiltered && data.length === 0) {
    const reason = `the token cannot see any instance of service ${name}; it needs service:read, and node:read for their nodes`
    throw new ApiError(`Permission denied: ${reason}`, { status: 403, code: 'access.denied' })
  }
  const found = data.flatMap((entry): Found | [] => {
    const instance = port === undefined ? instanceOf(entry) : atPort(instanceOf(entry), port)
    return instance && (critical || isUsable(instance)) ? { instance, entry } : []
  })
  return (critical || zeroWeight ? found : withoutWithdrawn(found)).map(({ instance }) => instance)
}

export async function findService(
  client: Client,
  name: string,
  options: FindOptions,
): Promise<readonly Instance[]> {
  return usable(name, await client.health.service(name, options).reply(), options)
}

export async function* watchService(
  client: Client,
  name: string,
  options: FindOptions,
): AsyncGenerator<readonly Instance[], never, void> {
  let known: string | undefined
  for await (const reply of client.health.service(name, options).replies()) {
    const instances = usable(name, reply, options)
    // The output of checks changes all the time.
    const text = JSON.stringify(instances)
    if (text !== known) yield instances
    known = text
  }
  throw new Error('a watch has no end')
}
