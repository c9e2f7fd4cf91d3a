// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { serviceDetail } from './service.js'

export const ServiceDetail: FunctionComponent<{ name: string }> = legacy((page, props) =>
  serviceDetail(page, props.name),
)
