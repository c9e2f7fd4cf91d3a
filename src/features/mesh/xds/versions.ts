/** The Envoy releases that we have tested, newest first. Nomad uses the first as its image tag. */
export const envoyVersions: readonly string[] = ['1.40.2', '1.36.4']

const minorOf = (text = ''): number => Number(/^1\.(\d+)\./.exec(text)?.[1])

/** Whether Envoy keeps running when a certificate that it has missed is moved into a watched directory. */
export const survivesLateCertificate = (version: string | undefined): boolean => minorOf(version) >= 37

/** Compares minor releases. False if the string is not a version. */
export function isOlderThanTested(version: string): boolean {
  return minorOf(version) < minorOf(envoyVersions.at(-1))
}
