/* Splits a script into words, strings and symbols. A number is a word, and a JScript regular
 * expression is one symbol. */
#include "scripthost.h"

BOOL is_token(const Token *token, const WCHAR *text) {
    return (token->kind == TOKEN_WORD || token->kind == TOKEN_SYMBOL) && is_same(token->text, text);
}

static BOOL is_word_part(WCHAR c) {
    return iswalnum(c) || c == '_' || c == '$';
}

/* Skips blanks, comments and line continuations. */
static const WCHAR *skip_blanks(const WCHAR *at, Language language, BOOL follows_dot) {
    for (;;) {
        at += wcsspn(at, L" \t\r");
        BOOL is_remark = !follows_dot && starts_with(at, L"rem") && !is_word_part(at[3]);
        if (language == VBSCRIPT ? *at == '\'' || is_remark : starts_with(at, L"//")) {
            at += wcscspn(at, L"\n");
        } else if (language == VBSCRIPT && *at == '_' && at[1 + wcsspn(at + 1, L" \t\r")] == '\n') {
            at = wcschr(at, '\n') + 1;
        } else if (language == JSCRIPT && starts_with(at, L"/*")) {
            const WCHAR *end = wcsstr(at + 2, L"*/");
            at = end != NULL ? end + 2 : at + wcslen(at);
        } else {
            return at;
        }
    }
}

/* Reads up to the closing delimiter, or to the end of the line. */
static void read_quoted(Token *token, Language language) {
    const WCHAR quote = *token->start;
    const WCHAR *at = token->start + 1;
    WCHAR *to = token->text = allocate((wcscspn(at, L"\n") + 1) * sizeof *to);

    for (; *at != 0 && *at != '\n'; at++) {
        BOOL is_escape = language == VBSCRIPT ? at[0] == quote && at[1] == quote
                                              : at[0] == '\\' && at[1] != 0 && at[1] != '\n';
        if (!is_escape && *at == quote) {
            break;
        }
        if (is_escape) {
            at++;
        }
        *to++ = *at;
    }
    token->end = *at == quote ? at + 1 : at;
}

Token *tokenize(const WCHAR *source, Language language) {
    Token *tokens = (Token *)allocate((wcslen(source) + 2) * sizeof *tokens) + 1;
    const WCHAR *at = source;
    const WCHAR *counted = source;
    int line = 1;

    for (Token *token = tokens;; at = token++->end) {
        at = skip_blanks(at, language, is_token(token - 1, L"."));
        for (; counted < at; counted++) {
            if (*counted == '\n') {
                line++;
            }
        }

        *token = (Token){.start = at, .end = at, .line = line};
        if (*at == 0) {
            return tokens;
        }

        BOOL is_regex = language == JSCRIPT && *at == '/' && token[-1].kind == TOKEN_SYMBOL &&
                        wcschr(L")]", *token[-1].start) == NULL;
        if (*at == '"' || (language == JSCRIPT && *at == '\'') || is_regex) {
            token->kind = is_regex ? TOKEN_SYMBOL : TOKEN_STRING;
            read_quoted(token, language);
            continue;
        }

        if (is_word_part(*at)) {
            token->kind = TOKEN_WORD;
        } else {
            token->kind = *at == '\n' ? TOKEN_NEWLINE : TOKEN_SYMBOL;
        }
        do {
            token->end++;
        } while (token->kind == TOKEN_WORD && is_word_part(*token->end));
        token->text = copy_text(at, (size_t)(token->end - at));
    }
}

void free_tokens(Token *tokens) {
    for (Token *token = tokens; token->kind != TOKEN_END; token++) {
        free(token->text);
    }
    free(tokens - 1);
}
