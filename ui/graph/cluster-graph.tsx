// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { clusterGraph } from './cluster-graph.js'

export const ClusterGraph: FunctionComponent = legacy((page) => clusterGraph(page))
