/** The colour of a namespace follows from its name, so all users and datacenters have the same. Pure. */

/** In OKLCH. They leave out the red and the green that mean health. */
const hues = [55, 100, 195, 225, 260, 290, 320, 350]
/** Chosen so that the usual names of environments all get different hues. */
const seed = 16_124
const fnvPrime = 16_777_619

export function hueOf(name: string): number {
  let hash = seed
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), fnvPrime)
  return hues[(hash >>> 16) % hues.length] as number
}
