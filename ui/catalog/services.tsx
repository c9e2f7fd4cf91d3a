// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { serviceList } from './services.js'

export const ServiceList: FunctionComponent = legacy((page) => serviceList(page))
