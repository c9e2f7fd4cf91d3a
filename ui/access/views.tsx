// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { accessView } from './views.js'

export const AccessView: FunctionComponent<{ rest: readonly string[] }> = legacy((page, props) =>
  accessView(page, props.rest),
)
