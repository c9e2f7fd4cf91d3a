// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { clusterTimeline } from './cluster-timeline.js'

export const ClusterTimeline: FunctionComponent = legacy((page) => clusterTimeline(page))
