// @ts-nocheck
import type { FunctionComponent } from 'preact'
import { legacy } from '../parts/legacy.js'
import { kvFolder } from './folder.js'

export const FolderView: FunctionComponent<{ folder: string }> = legacy((page, props) =>
  kvFolder(page, props.folder),
)
