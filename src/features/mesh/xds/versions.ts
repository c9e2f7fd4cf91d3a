/** The releases of Envoy that we have run, newest first. Nomad takes the first as the tag of its image. */
export const envoyVersions: readonly string[] = ['1.40.2', '1.36.4']
