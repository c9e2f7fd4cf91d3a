// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { kvKey } from './key.js'

export const KeyView: FunctionComponent<{ name: string }> = legacy((page, props) => kvKey(page, props.name))
