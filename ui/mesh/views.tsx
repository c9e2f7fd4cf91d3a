// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { meshView } from './views.js'

export const MeshView: FunctionComponent<{ section: string; rest: readonly string[] }> = legacy(
  (page, props) => meshView(page, props.section, props.rest),
)
