/** Decides which fields of a local service the cache knows better than the agent, because others can set them. Pure. */
import { same } from '../../../../agent/local/sync/core/compare.ts'
import type { ServiceData } from '../../../../state/records.ts'

const overridable = ['tags', 'meta', 'weights'] as const

export type KeptField = (typeof overridable)[number]
/** By service ID. */
export type KeptFields = ReadonlyMap<string, readonly KeptField[]>

type Services = ReadonlyMap<string, ServiceData>

/** A field that the agent has changed since `published` takes the agent's value again. */
export function keptFieldsOf(services: Services, published: Services, knowsOverrides: boolean): KeptFields {
  const kept = new Map<string, readonly KeptField[]>()
  for (const service of services.values()) {
    const before = published.get(service.id)
    if (before?.name !== service.name) continue
    const fields = overridable
      .filter((field) => !knowsOverrides || (field === 'tags' && service.enableTagOverride))
      .filter((field) => same(service[field], before[field]))
    if (fields.length > 0) kept.set(service.id, fields)
  }
  return kept
}

export const keepsTags = (kept: KeptFields, serviceId: string): boolean =>
  kept.get(serviceId)?.includes('tags') === true

export function withKeptFields<Service extends ServiceData>(
  service: Service,
  cached: Pick<ServiceData, 'name' | KeptField> | undefined,
  kept: KeptFields,
): Service {
  const fields = kept.get(service.id)
  if (!fields || cached?.name !== service.name) return service
  return { ...service, ...Object.fromEntries(fields.map((field) => [field, cached[field]])) }
}
