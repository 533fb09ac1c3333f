import js from '@eslint/js'
import globals from 'globals'

export default [
  // The last pattern is for scripts that have a shebang and no extension.
  { files: ['**/*.js', '**/*.mjs', '**/*.cjs', '**/!(*.*)'] },
  js.configs.recommended,
  { rules: { 'max-len': ['error', { code: 130, ignoreUrls: true }] } },
  { files: ['**/*'], ignores: ['src/page/**'], languageOptions: { globals: globals.nodeBuiltin } },
  { files: ['**/*.cjs', 'tests/**'], languageOptions: { globals: globals.node } },
  // Browser tests have functions that run in the page.
  { files: ['src/page/**', 'tests/server/browser/**'], languageOptions: { globals: globals.browser } },
  // n8n runs each of these as the body of a function.
  {
    files: ['src/n8n/fix/repair/scripts/*.js'],
    languageOptions: { sourceType: 'commonjs', globals: { $: 'readonly', $input: 'readonly', $execution: 'readonly' } },
  },
]
