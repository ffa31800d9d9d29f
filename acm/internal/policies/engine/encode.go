package engine

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"
)

// encoder turns one Go value into a term; nil stands for an absent key.
type encoder func(reflect.Value) *ast.Term

var encoders sync.Map // reflect.Type -> encoder

// encodeTerm returns the term that the value's JSON would parse to, with two differences that the contract requires: nil maps and slices
// are empty, never null, and null elements are left out.
func encodeTerm[T any](v *T) *ast.Term {
	if v == nil {
		return nil
	}
	return encoderOf(reflect.TypeFor[T]())(reflect.ValueOf(v).Elem())
}

// encoderOf returns the cached encoder of a type, so that encoding itself looks up no names and tags.
func encoderOf(t reflect.Type) encoder {
	if found, ok := encoders.Load(t); ok {
		return found.(encoder)
	}
	planned, _ := encoders.LoadOrStore(t, newEncoder(t, everything))
	return planned.(encoder)
}

// everything selects a whole value.
var everything = &selection{whole: true}

// encoderFor returns an encoder that may leave out what is not selected.
func encoderFor(t reflect.Type, s *selection) encoder {
	if s.whole || reused[t] {
		return encoderOf(t)
	}
	return newEncoder(t, s)
}

// newEncoder builds the encoder for the selected parts of a type. It panics for a type that no input has.
func newEncoder(t reflect.Type, s *selection) encoder {
	switch t.Kind() {
	case reflect.Pointer:
		return newPointerEncoder(t, s)
	case reflect.Struct:
		return newStructEncoder(t, s)
	case reflect.Map:
		return newMapEncoder(t, s)
	case reflect.Slice:
		return newSliceEncoder(t)
	case reflect.Interface:
		return func(v reflect.Value) *ast.Term { return ast.NewTerm(ast.MustInterfaceToValue(v.Interface())) }
	case reflect.String:
		return func(v reflect.Value) *ast.Term { return ast.InternedTerm(v.String()) }
	case reflect.Bool:
		return func(v reflect.Value) *ast.Term { return ast.InternedTerm(v.Bool()) }
	case reflect.Int, reflect.Int32, reflect.Int64:
		return func(v reflect.Value) *ast.Term { return ast.InternedTerm(int(v.Int())) }
	case reflect.Float64:
		return func(v reflect.Value) *ast.Term { return numberTerm(v.Float()) }
	default:
		panic(fmt.Sprintf("a policy cannot be given a %s", t))
	}
}

// numberTerm returns the term of a number. It returns nil for NaN and infinity, which JSON lacks, so a policy sees them as unknown.
func numberTerm(f float64) *ast.Term {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return ast.NewTerm(ast.Number(strconv.FormatFloat(f, 'f', -1, 64)))
}

func newPointerEncoder(t reflect.Type, s *selection) encoder {
	elem := encoderFor(t.Elem(), s)
	return func(v reflect.Value) *ast.Term {
		if v.IsNil() {
			return nil
		}
		return elem(v.Elem())
	}
}

type field struct {
	index     int
	key       *ast.Term
	omitEmpty bool
	encode    encoder
	// inline holds the fields of an embedded struct.
	inline []field
}

const maxFields = 28

func newStructEncoder(t reflect.Type, s *selection) encoder {
	fields := fieldsOf(t, s)
	return func(v reflect.Value) *ast.Term {
		var room [maxFields][2]*ast.Term // on the stack; more fields would only be slower
		return ast.ObjectTerm(appendFields(room[:0], fields, v)...)
	}
}

func fieldsOf(t reflect.Type, s *selection) []field {
	var fields []field
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Anonymous {
			fields = append(fields, field{index: i, inline: fieldsOf(f.Type, s)})
			continue
		}
		tag, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if tag == "" || tag == "-" || !s.hasKey(tag) {
			continue
		}
		fields = append(fields, field{index: i, key: ast.StringTerm(tag), omitEmpty: options == "omitempty", encode: encoderFor(f.Type, s.belowKey(tag))})
	}
	return fields
}

func appendFields(pairs [][2]*ast.Term, fields []field, v reflect.Value) [][2]*ast.Term {
	for _, f := range fields {
		value := v.Field(f.index)
		if f.encode == nil {
			pairs = appendFields(pairs, f.inline, value)
			continue
		}
		if f.omitEmpty && isEmpty(value) {
			continue
		}
		if term := f.encode(value); term != nil {
			pairs = append(pairs, [2]*ast.Term{f.key, term})
		}
	}
	return pairs
}

// isEmpty reports whether encoding/json's omitempty would leave the value out.
func isEmpty(v reflect.Value) bool {
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice {
		return v.Len() == 0
	}
	return v.IsZero()
}

func newMapEncoder(t reflect.Type, s *selection) encoder {
	elem := encoderOf(t.Elem())
	return func(v reflect.Value) *ast.Term {
		if v.Len() == 0 {
			return ast.InternedEmptyObject
		}
		pairs := make([][2]*ast.Term, 0, v.Len())
		for it := v.MapRange(); it.Next(); {
			key := it.Key().String()
			if !s.hasKey(key) {
				continue
			}
			if term := elem(it.Value()); term != nil {
				pairs = append(pairs, [2]*ast.Term{ast.InternedTerm(key), term})
			}
		}
		return ast.ObjectTerm(pairs...)
	}
}

func newSliceEncoder(t reflect.Type) encoder {
	elem := encoderOf(t.Elem())
	return func(v reflect.Value) *ast.Term {
		if v.Len() == 0 {
			return ast.InternedEmptyArray
		}
		terms := make([]*ast.Term, 0, v.Len())
		for i := range v.Len() {
			if term := elem(v.Index(i)); term != nil {
				terms = append(terms, term)
			}
		}
		return ast.ArrayTerm(terms...)
	}
}
