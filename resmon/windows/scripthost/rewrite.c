/* Rewrites a VBScript in memory so that Wine's engine runs it as Windows would. Line numbers are
 * preserved.
 *
 *   DateDiff(...)   becomes  WolfdenBuiltins.DateDiff(...)
 *                   and likewise for each member of builtins.c
 *   Split(text)(0)  becomes  WolfdenBuiltins.ElementOf(Split(text),0)
 *                   because Wine cannot index an array that a call returns
 *   Log (a) & b     becomes  Call Log((a) & b)
 *                   because Wine mistakes (a) for the argument list
 */
#include "scripthost.h"

static const WCHAR operators[] = L" and or xor not mod eqv imp is if elseif then else while until "
                                 L"case to step in with call set ";

static BOOL is_name(const Token *token) {
    return token->kind == TOKEN_WORD &&
           (is_token(token - 1, L".") || !is_listed(operators, token->text));
}

static BOOL begins_statement(const Token *token) {
    const Token *before = token - 1;
    if (before->kind == TOKEN_END || before->kind == TOKEN_NEWLINE) {
        return TRUE;
    }
    return before->kind != TOKEN_STRING && is_listed(L" : then else set call ", before->text);
}

/* Whether the script has a variable, parameter or procedure of this name, which hides the built-in
 * function. */
static BOOL is_declared(const Token *tokens, const WCHAR *name) {
    BOOL is_declaration = FALSE;
    for (const Token *token = tokens; token->kind != TOKEN_END; token++) {
        if (begins_statement(token)) {
            is_declaration =
                token->kind == TOKEN_WORD &&
                is_listed(L" dim redim const function sub property public private ", token->text);
        }

        if (!is_token(token, name) || is_token(token - 1, L".")) {
            continue;
        }
        if (is_declaration || is_token(token - 1, L"each") ||
            (begins_statement(token) && is_token(token + 1, L"="))) {
            return TRUE;
        }
    }
    return FALSE;
}

const Member *builtin_of(const Token *tokens, const Token *word) {
    if (word->kind != TOKEN_WORD || is_token(word - 1, L".") || is_token(word, L"ElementOf")) {
        return NULL;
    }
    const Member *member = find_member(builtins_class.members, word->text);
    return member != NULL && !is_declared(tokens, word->text) ? member : NULL;
}

/* The first token of an expression such as a.b(c).d(e), given its last. NULL if its parentheses do
 * not match. */
static const Token *start_of_chain(const Token *token) {
    for (;;) {
        if (is_token(token, L")")) {
            for (int depth = 1; depth > 0; depth += is_token(token, L")") - is_token(token, L"(")) {
                if ((--token)->kind == TOKEN_END) {
                    return NULL;
                }
            }
            if (!is_name(token - 1) && !is_token(token - 1, L")")) {
                return token;
            }
            token--;
        } else if (is_token(token - 1, L".")) {
            /* Inside With, a chain begins with its dot. */
            if (token[-2].end != token[-1].start ||
                !(is_name(token - 2) || is_token(token - 2, L")"))) {
                return token - 1;
            }
            token -= 2;
        } else {
            return token;
        }
    }
}

/* If the token opens an index into a call's result that is being read, returns the call's first
 * token. */
static const Token *indexed_call(const Token *token) {
    if (!is_token(token, L"(") || !is_token(token - 1, L")") || is_token(token + 1, L")")) {
        return NULL;
    }
    const Token *start = start_of_chain(token - 1);
    return start != NULL && !begins_statement(start) ? start : NULL;
}

/* If the token begins a statement such as `Log (a) & b`, returns the first parenthesis. */
static const Token *misread_parenthesis(const Token *token) {
    if (!begins_statement(token) || is_token(token - 1, L"set") || is_token(token - 1, L"call") ||
        !is_name(token)) {
        return NULL;
    }

    while (is_token(token + 1, L".") && token[2].kind == TOKEN_WORD) {
        token += 2;
    }
    const Token *opening = ++token;
    if (!is_token(opening, L"(")) {
        return NULL;
    }

    for (int depth = 1; depth > 0; depth += is_token(token, L"(") - is_token(token, L")")) {
        if ((++token)->kind == TOKEN_END) {
            return NULL;
        }
    }

    BOOL arguments_continue =
        token[1].kind == TOKEN_SYMBOL && is_listed(L" & + - * / , ", token[1].text);
    return arguments_continue ? opening : NULL;
}

static BOOL ends_statement(const Token *token) {
    if (token[1].kind == TOKEN_END || token[1].kind == TOKEN_NEWLINE || is_token(token + 1, L":")) {
        return TRUE;
    }
    return !is_token(token, L".") && (is_token(token + 1, L"else") || is_token(token + 1, L"end"));
}

static WCHAR *append(WCHAR *to, const WCHAR *text, size_t length) {
    return (WCHAR *)memcpy(to, text, length * sizeof *text) + length;
}

WCHAR *rewrite_vbscript(const WCHAR *source) {
    static const WCHAR builtin[] = BUILTINS_NAME L".";
    static const WCHAR element_of[] = L" " BUILTINS_NAME L".ElementOf(";

    Token *tokens = tokenize(source, VBSCRIPT);
    size_t count = 0;
    while (tokens[count].kind != TOKEN_END) {
        count++;
    }

    /* How many calls of ElementOf begin before each token. */
    size_t *calls = allocate(count * sizeof *calls);
    for (size_t at = 0; at < count; at++) {
        const Token *start = indexed_call(&tokens[at]);
        if (start != NULL) {
            calls[start - tokens]++;
        }
    }

    const Token *opening = NULL;
    /* Each token adds at most twice the length of the longest insertion, `element_of`. */
    WCHAR *text = allocate((wcslen(source) + 1) * sizeof *text + 2 * count * sizeof element_of);
    WCHAR *to = text;
    for (size_t at = 0; at < count; source = tokens[at++].end) {
        const Token *token = &tokens[at];
        to = append(to, source, (size_t)(token->start - source));

        if (opening == NULL && (opening = misread_parenthesis(token)) != NULL) {
            to = append(to, L"Call ", wcslen(L"Call "));
        }
        if (token == opening) {
            *to++ = '(';
        }

        while (calls[at]-- > 0) {
            to = append(to, element_of, wcslen(element_of));
        }
        if (builtin_of(tokens, token) != NULL) {
            to = append(to, builtin, wcslen(builtin));
        }

        to = indexed_call(token) != NULL
                 ? append(to, L",", 1)
                 : append(to, token->start, (size_t)(token->end - token->start));
        if (opening != NULL && token > opening && ends_statement(token)) {
            *to++ = ')';
            opening = NULL;
        }
    }

    wcscpy(to, source);
    free(calls);
    free_tokens(tokens);
    return text;
}
