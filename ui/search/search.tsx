// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { Search } from './search.js'

export const SearchDialog: FunctionComponent<{ onClose: () => void }> = legacy(
  (page, props) => new Search(page, props.onClose),
)
