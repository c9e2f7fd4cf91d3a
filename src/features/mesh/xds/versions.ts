/** The releases of Envoy that we have run, newest first. Nomad takes the first as the tag of its image. */
export const envoyVersions: readonly string[] = ['1.40.2', '1.36.4']

/** Compares minor releases. False for a text that is no version. */
export function isOlderThanTested(version: string): boolean {
  const minorOf = (text = ''): number => Number(/^1\.(\d+)\./.exec(text)?.[1])
  return minorOf(version) < minorOf(envoyVersions.at(-1))
}
