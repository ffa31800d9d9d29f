package httpjson

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/collect/web"
)

// Meanings give, by HTTP status, a jq program over an answer that makes of it what an answer with status 200 would have
// told. BookKeeper, for example, answers 404 "No under replicated ledgers found" when there are none. One for 200 itself reads
// an answer that is a text, or empty.
type Meanings map[string]Mapping

func (m Meanings) check(at string) error {
	for _, status := range slices.Sorted(maps.Keys(m)) {
		if code, err := strconv.Atoi(status); err != nil || code < 200 || code > 599 {
			return fmt.Errorf(`%s.status.%s: want an HTTP status such as "404"`, at, status)
		}
	}
	return nil
}

// get asks one address. An answer that is no JSON is a text to the program that says what it means.
func get(ctx context.Context, client *web.Client, url string, means Meanings) (answer any, err error) {
	code := http.StatusOK
	err = client.Get(ctx, url, &answer)
	if text, is := errors.AsType[*web.NotJSON](err); is {
		answer, err = string(text.Body), fmt.Errorf("%w; the setting status.200 can say what that means", err)
	} else if said, is := errors.AsType[*web.Status](err); is {
		if code = said.Code; json.Unmarshal(said.Body, &answer) != nil {
			answer = string(said.Body)
		}
	} else if err != nil {
		return nil, err
	}
	answer = client.Redact(answer)
	if meaning, some := means[strconv.Itoa(code)]; some {
		return meaning.run(ctx, answer, "")
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}
