/** The texts for undoing, comparing, searching and writing many keys. */
export const texts = {
  // The views of a folder
  folderViews: 'Views of this folder',
  folderKeys: 'Keys',
  folderChanges: 'Changes',
  compare: 'Compare',
  searchValues: 'Search values',
  keysNotRead: 'The keys could not be read: “{reason}”.',
  folderTooLarge: 'The folder is too large for this page, which loads about {size} MiB. Choose a subfolder.',

  // Changes
  viewChange: 'View change',
  changeNumber: 'Change {index}',
  keysCreated: 'Created {names}',
  keysChanged: 'Changed {names}',
  keysDeleted: 'Deleted {names}',
  keyCreated: 'created',
  keyChanged: 'changed',
  keyDeleted: 'deleted',
  olderChanges: 'Show older changes',
  noChangesKept: 'The servers have kept no changes of this folder.',
  changesAreLimited:
    'Older changes may be missing, because the servers keep a limited number of versions. A deletion of more than {max} keys is never listed.',
  changesDenied:
    'To see and undo changes, you need permission to read the whole folder. Open a subfolder, or the versions of a key.',
  changeDenied:
    'Seeing or undoing a change needs key:write on its keys, because earlier values may be secrets.',
  changeNotKept: 'The servers have no change {index} in this folder. They keep a limited number of versions.',
  changeUnproven:
    'This change may have written more keys, whose versions are no longer kept. Only the keys shown can be undone.',
  changeReachesOutside:
    'This change also wrote keys in other folders, and you cannot read all of the folder above. Only the keys shown can be undone.',
  changeMayBeHidden:
    'If this change also wrote keys that you cannot read, they are neither shown nor undone.',
  undoChange: 'Undo this change',
  undoQuestion: 'Undo change {index}?',
  undo: 'Undo',
  undoPartly: { one: 'Undo only this key', other: 'Undo only these {count} keys' },
  nothingToUndo: 'Nothing can be undone',
  undoMeans:
    'Keys get their earlier values back, without expiry or lock. If they come from Git, revert the commit too.',

  // Comparing
  sourceFolder: 'Source folder',
  sourceDatacenter: 'Source datacenter',
  swapSides: 'Swap sides',
  compareHint: 'See how another folder differs from this one, and choose what to copy here.',
  foldersOverlap: '{source} and {target} overlap. Choose another folder or datacenter.',
  sourcePartial:
    'Keys in {source} may be hidden from you, so the comparison may be incomplete, and nothing can be deleted.',
  targetPartial: 'Keys in {target} may be hidden from you. They are neither compared nor overwritten.',
  sourceEmpty: '{source} has no values to copy. Check its name.',
  countDifferences: { one: '{count} difference', other: '{count} differences' },
  countEqual: { one: '{count} equal key', other: '{count} equal keys' },
  differs: 'differs',
  onlyIn: 'only in {folder}',
  notVisibleIn: 'not visible in {folder}',
  selectAll: 'Select all',
  selectNone: 'Select none',
  chooseToCopy: 'Copy to {key}',
  chooseToDelete: 'Delete {key}',
  copyChosen: 'Copy {count} to {target}',
  copyQuestion: { one: 'Copy {count} difference?', other: 'Copy {count} differences?' },
  copyDirection: 'From {source} to {target}',
  nothingToCopy: 'Nothing to copy',

  // Searching
  textToFind: 'Text to find',
  matchCase: 'Match case',
  valueSearchHint:
    'Searches the values in this folder and its subfolders. The text never leaves your browser.',
  searchPartial: 'Only the keys that you can read were searched. There may be others.',
  foundInKeys: { one: 'Found in {found} of {count} key', other: 'Found in {found} of {count} keys' },

  // Plans
  planCounts: '{create} to create, {change} to change, {remove} to delete',
  toCreate: 'will be created',
  toCreateUnlessHidden: 'will be created, unless it is only hidden',
  toChange: 'will be changed',
  toDelete: 'will be deleted',
  expiryEnds: 'This key will no longer expire.',
  keysSkipped: { one: '{count} key is left out', other: '{count} keys are left out' },
  isExpiring: 'expires',
  wasChangedAgain: 'changed again later',
  isAlreadyUndone: 'already undone',
  importOverLocks: 'Locked keys will be overwritten: {names}',
  planIsSplit: 'This takes {count} separate writes, so applications can see some keys change before others.',
  planApplied: { one: 'Done. {count} key was updated.', other: 'Done. {count} keys were updated.' },
  nothingWritten: 'Nothing was written.',
  planInterrupted: 'Stopped after {count} of {all} keys.',
  planOvertaken: 'Somebody changed {names} in the meantime.',
  planUnconfirmed: 'The last write was not confirmed, so it may or may not have been saved: {reason}',
  keysRefused: 'The agent rejected {names}: “{reason}”.',
  reviewAgain: 'Review again',
  deleteKeys: { one: 'Delete {count} key', other: 'Delete {count} keys' },
  copyKeys: { one: 'Copy {count} key', other: 'Copy {count} keys' },
  copyAndDelete: 'Copy {written}, delete {count}',
  restoreAndDelete: 'Restore {written}, delete {count}',
  importAndOverwrite: 'Import {all}, overwriting {count}',
  invalidValues: { one: '{count} value has a syntax error', other: '{count} values have syntax errors' },
  invalidAt: 'invalid {format} in line {line}',
  changedSinceComparison: 'Changed since you compared: {names}. This plan uses the current values.',
  mayHaveBeenOwned: '{names} may have belonged to a lock, or have expired.',
  restoringOwned:
    'A restored key stays for good, without a session or expiry. Applications may then follow a dead leader, and elect no new one.',
  restoreAnyway: 'Restore anyway',
  changeMayBePart: 'This may be one part of a larger import',
  otherParts: {
    one: '{count} more key was written within seconds. Each change is undone separately:',
    other: '{count} more keys were written within seconds. Each change is undone separately:',
  },
  keysInFolder: { one: '{count} key in {folder}', other: '{count} keys in {folder}' },
  tooManyToUndo:
    'This cannot be undone: the servers do not record a deletion of more than {max} keys. Export the folder first.',
  tooLargeToUndo:
    'You may be unable to undo this: the values exceed what the servers keep by default. Export the folder first.',
  noVersionsToUndo:
    'You may be unable to undo this: the servers show no versions of any key. Save a copy first.',
  importAnyway: 'Import despite errors',
} as const
