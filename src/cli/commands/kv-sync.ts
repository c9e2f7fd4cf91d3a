import { batches } from '../../key-plan/batches.ts'
import { exitsOfWrites, exit, keyCommand, prefixOf, refusal } from '../kv/report.ts'
import { review, reviewFlags } from '../kv/review.ts'
import { kindOf } from '../kv/source.ts'
import { checkHealth, verificationOf, verifyFlags, writeAndVerify } from '../kv/verify.ts'
import { needsSplit, write, writeFlags } from '../kv/write.ts'

export const kvDiff = keyCommand({
  purpose: 'Prints what kv sync would do.',
  usage: '[flags] SOURCE PREFIX',
  exitCodes: { [exit.differs]: 'Something differs' },
  argumentCount: [2, 2],
  examples: [
    ['Compare a directory with its keys, line by line', '-prune -show-values ./shop config/shop'],
    ['Compare two prefixes', 'kv:test/shop config/shop'],
    ['Compare an export', '@shop.json config/shop'],
  ],
  flags: { ...reviewFlags, ...writeFlags },
  async run(call) {
    const [source = '', prefix] = call.args
    const { edits } = await review(call, source, prefixOf(prefix))
    if (!call.flags.split && batches(edits).length > 1) call.report.warn(needsSplit())
    return edits.length > 0 ? exit.differs : exit.done
  },
})

export const kvSync = keyCommand({
  purpose: 'Makes the keys below a prefix equal to a directory, an export (@FILE or -), or kv:PREFIX.',
  usage: '[flags] SOURCE PREFIX',
  exitCodes: { ...exitsOfWrites, [exit.rolledBack]: 'Verification failed, and the change was rolled back' },
  argumentCount: [2, 2],
  examples: [
    ['Apply a directory, and delete the keys that it lacks', '-prune ./shop config/shop'],
    ['Roll back if the service loses healthy instances', '-verify=5m -service=shop ./shop config/shop'],
    ['Write one key for each property, as Spring reads them', '-spring -prune ./apps config'],
    ['Promote the plan that kv diff printed', '-expect=7c1e90ab42d3 kv:test/shop config/shop'],
    ['Promote from beta to prod', '-source-namespace=beta -namespace=prod kv:config/shop config/shop'],
  ],
  flags: { ...reviewFlags, ...writeFlags, ...verifyFlags },
  async run(call) {
    const { flags, args, report } = call
    const [source = '', prefix] = [args[0], prefixOf(args[1])]
    const verification = verificationOf(flags)
    if (flags.prune && flags.expect === undefined && kindOf(source) === 'export')
      throw refusal(
        'An export does not show whether ACLs hid keys from it; review kv diff -prune, and pass its plan with -expect',
      )
    const reviewed = await review(call, source, prefix, { writes: true })
    const { edits } = reviewed
    if (edits.length === 0) {
      report.say(`Nothing to write${verification ? ', so nothing was verified' : ''}.`, { Changes: [] })
      if (verification && flags.strict) await checkHealth(call, verification)
    } else if (verification) return writeAndVerify(call, prefix, reviewed, verification)
    else await write(call, prefix, edits)
    return exit.done
  },
})
