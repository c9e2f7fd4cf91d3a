/** What entries mean for one service: its discovery chain and its merged defaults. */
import type { Feature } from '../../feature.ts'

export const discoveryChain: Feature = { name: 'mesh/chain' }
