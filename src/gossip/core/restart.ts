/** A member that announces its restart is not declared dead while it is away, so its services stay available. */
import type { Tags } from '../wire/serf-messages.ts'

/** Only a stopping process has this tag. Members that do not know it pass it on like any other. */
export const restartTag = 'restarting'

/** Enough to replace a container. Nobody checks the member's services meanwhile, so it must stay short. */
export const restartGraceMs = 20_000

export const isRestarting = ({ tags }: { readonly tags: Tags }): boolean => restartTag in tags
