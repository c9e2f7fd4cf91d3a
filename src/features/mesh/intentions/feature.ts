/** Intentions: who may call whom. */
import type { Feature } from '../../feature.ts'

export const intentions: Feature = { name: 'mesh/intentions' }
