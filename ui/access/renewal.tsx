// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { renewalBanner } from './renewal.js'

export const RenewalBanner: FunctionComponent = legacy((page) => ({ draw: renewalBanner(page.redraw) }))
