/** Compares answers of ours with those that Consul gave for the same data. */

/** What differs on purpose: the mesh is not supported, times have milliseconds, and old rules became a policy. */
const different =
  /^(?:Proxy|ServiceProxy|Locality|TemplateID|Rules|Description|Hash|CreateTime|ExpirationTime)$/

/** Only Criteo's build of Consul has these fields of a prepared query. */
const onlyInCriteo = /^(?:SkipLocalDatacenter|IncludeAll)$/

/** All fields that Consul shows, with our values. Ours may have more, like those of later releases. */
export function common(theirs: unknown, ours: unknown): unknown {
  if (Array.isArray(theirs) && Array.isArray(ours) && theirs.length === ours.length)
    return theirs.map((each, at) => common(each, ours[at]))
  if (typeof theirs !== 'object' || theirs === null || typeof ours !== 'object' || ours === null) return ours
  const kept = Object.entries(theirs).filter(([name]) => !different.test(name) && !onlyInCriteo.test(name))
  return Object.fromEntries(
    kept.map(([name, value]) => [name, common(value, (ours as Readonly<Record<string, unknown>>)[name])]),
  )
}
