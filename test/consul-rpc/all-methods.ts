import { methodsOf, type Methods } from '../../src/consul-rpc/index.ts'
import { loadServerFeatures } from '../../src/features/feature.ts'
import { features } from '../../src/features/features.ts'

/** The methods that a server answers. */
export const methods: Methods = methodsOf(await loadServerFeatures(features))
