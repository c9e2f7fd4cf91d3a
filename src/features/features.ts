/** The only list of features. They start in this order and stop in reverse order. */
import { acl } from './acl/feature.ts'
import type { Feature } from './feature.ts'
import { queries } from './queries/feature.ts'

export const features: readonly Feature[] = [acl, queries]
