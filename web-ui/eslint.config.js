import js from '@eslint/js';
import svelte from 'eslint-plugin-svelte';
import { defineConfig } from 'eslint/config';
import globals from 'globals';
import ts from 'typescript-eslint';

const RAW_HTML = 'Names and log text come from the cluster: render them as text.';

export default defineConfig(
    { ignores: ['dist', 'generated'] },
    js.configs.recommended,
    ts.configs.recommended,
    svelte.configs.recommended,
    { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
    {
        files: ['**/*.svelte', '**/*.svelte.ts'],
        languageOptions: { parserOptions: { parser: ts.parser } },
    },
    {
        rules: {
            'no-eval': 'error',
            'no-warning-comments': 'error',
            // `{' '}` is how a space survives at the edge of a block.
            'svelte/no-useless-mustaches': 'off',
            // Our collections are built, then assigned to state whole; they are never changed in
            // place.
            'svelte/prefer-svelte-reactivity': 'off',
        },
    },
    {
        files: ['src/**'],
        rules: {
            'no-restricted-properties': [
                'error',
                ...['innerHTML', 'outerHTML', 'insertAdjacentHTML'].map((property) => ({
                    property,
                    message: RAW_HTML,
                })),
                { object: 'document', property: 'write', message: RAW_HTML },
            ],
        },
    },
    {
        files: ['src/ui/**'],
        rules: {
            'no-restricted-imports': [
                'error',
                {
                    patterns: [
                        {
                            regex: '/(app|board|learn|pages|quorum|report|roles|trace)/',
                            message: 'A widget must not depend on a page.',
                        },
                    ],
                },
            ],
        },
    },
    {
        files: ['tests/**'],
        rules: {
            'no-restricted-properties': ['error', { property: 'only' }, { property: 'skip' }],
        },
    },
);
