// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { nodeDetail } from './node.js'

export const NodeDetail: FunctionComponent<{ name: string }> = legacy((page, props) =>
  nodeDetail(page, props.name),
)
