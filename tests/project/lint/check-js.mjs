// `tsc --checkJs --strict` for the files that are named. Unlike the command, it reports no errors of the files that they import.
import { extname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'

const COMMON = { allowJs: true, checkJs: true, strict: true, noEmit: true, skipLibCheck: true, target: 'es2023' }
const BROWSER = { module: 'esnext', moduleResolution: 'bundler', lib: ['es2023', 'dom', 'dom.iterable'], types: [] }
const NODE = {
  module: 'nodenext',
  lib: ['es2023'],
  types: ['node'],
  typeRoots: [fileURLToPath(new URL('node_modules/@types', import.meta.url))],
}
const MISSING_MODULE = 2307

function check(files, environment) {
  if (files.length === 0) return []
  const { options, errors } = ts.convertCompilerOptionsFromJson({ ...COMMON, ...environment }, '.')
  // TypeScript takes no file without an extension, so such a script is read under an alias.
  const paths = new Map(files.map((file) => [resolve(extname(file) ? file : `${file}.mjs`), file]))
  const host = ts.createCompilerHost(options)
  host.readFile = (name) => ts.sys.readFile(paths.get(name) ?? name)
  const program = ts.createProgram([...paths.keys()], options, host)
  const sources = [...paths.keys()].map((name) => program.getSourceFile(name)).filter(Boolean)
  const problems = sources.flatMap((source) => ts.getPreEmitDiagnostics(program, source))
  // The packages that the examples use are not installed here.
  const isExpected = ({ code, file }) => code === MISSING_MODULE && paths.get(file.fileName).startsWith('examples/')
  return [...errors, ...problems.filter((problem) => !isExpected(problem))]
}

const files = process.argv.slice(2)
const inPage = (file) => file.startsWith('src/page/')
const problems = [...check(files.filter(inPage), BROWSER), ...check(files.filter((file) => !inPage(file)), NODE)]
process.stdout.write(ts.formatDiagnostics(problems, ts.createCompilerHost({})))
process.exitCode = problems.length === 0 ? 0 : 1
