// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { Live } from '../parts/live.js'
import { nodeList } from './nodes.js'

export const NodeList: FunctionComponent = legacy((page) =>
  nodeList(page, new Live('/v1/operator/raft/configuration', { ...page, questions: [] }, 500)),
)
