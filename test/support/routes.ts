/** The route table of an agent. */
import { RouteTable } from '../../src/api/index.ts'
import { features } from '../../src/features/features.ts'

export const routes = new RouteTable(features.flatMap((feature) => feature.routes ?? []))
export const { classify, classified } = routes
