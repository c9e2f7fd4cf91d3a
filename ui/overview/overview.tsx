// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { Live } from '../parts/live.js'
import { overview } from './overview.js'

export const Overview: FunctionComponent = legacy((page) =>
  overview(page, new Live('/v1/operator/raft/configuration', { ...page, questions: [] }, 500)),
)
