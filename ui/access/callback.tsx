// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { callbackView } from './callback.js'

export const CallbackView: FunctionComponent = legacy((page) => callbackView(page))
