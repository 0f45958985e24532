// SPDX-License-Identifier: Apache-2.0

// This program checks Kembar's checkpoints and proofs with code that is not Kembar's: the packages
// note and tlog of golang.org/x/mod/sumdb. It follows docs/internals/formats.md.
//
//	verifier KEYS checkpoint FILE   a signed checkpoint
//	verifier KEYS proof FILE        a file of `kembarctl prove`
//	verifier KEYS text FILE         the text of a proof, without the signature of its maker
//
// It prints what it has checked as JSON. If something does not hold, it ends with 1.
package main

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const cosignatureType = 4

var strictBase64 = base64.StdEncoding.Strict()

// cosigner checks the signatures of c2sp.org/tlog-cosignature, which the package note lacks.
type cosigner struct {
	name string
	id   uint32
	key  ed25519.PublicKey
}

func (c cosigner) Name() string    { return c.name }
func (c cosigner) KeyHash() uint32 { return c.id }
func (c cosigner) Verify(text, signature []byte) bool {
	if len(signature) != 8+ed25519.SignatureSize {
		return false
	}
	message := fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(signature), text)
	return ed25519.Verify(c.key, []byte(message), signature[8:])
}

func readKey(line string) (note.Verifier, error) {
	parts := strings.SplitN(line, "+", 3)
	key, err := strictBase64.DecodeString(parts[len(parts)-1])
	if err != nil || len(parts) != 3 || len(key) != 1+ed25519.PublicKeySize || key[0] != cosignatureType {
		return note.NewVerifier(line)
	}
	hash := sha256.Sum256(append([]byte(parts[0]+"\n"), key...))
	id := binary.BigEndian.Uint32(hash[:])
	if fmt.Sprintf("%08x", id) != parts[1] {
		return nil, errors.New("the id of a key is wrong")
	}
	return cosigner{parts[0], id, key[1:]}, nil
}

func readKeys(path string) (note.Verifiers, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var keys []note.Verifier
	for _, line := range strings.Fields(string(text)) {
		key, err := readKey(line)
		if err != nil {
			return nil, err
		}
		keys = append(keys, key)
	}
	return note.VerifierList(keys...), nil
}

type checkpoint struct {
	Origin    string            `json:"origin"`
	Size      int64             `json:"size"`
	Root      tlog.Hash         `json:"root"`
	Signer    string            `json:"signer"`
	Cosigners map[string]uint64 `json:"cosigners"` // the time that each name has signed
}

// openCheckpoint demands the signature of the primary, and the cosignatures of two institutions.
func openCheckpoint(text []byte, keys note.Verifiers) (*checkpoint, error) {
	opened, err := note.Open(text, keys)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(opened.Text, "\n")
	if len(lines) != 4 {
		return nil, errors.New("a checkpoint has three lines")
	}
	found := checkpoint{Origin: lines[0], Cosigners: map[string]uint64{}}
	if found.Size, err = strconv.ParseInt(lines[1], 10, 64); err != nil {
		return nil, err
	}
	if found.Root, err = tlog.ParseHash(lines[2]); err != nil {
		return nil, err
	}
	institutions := map[string]bool{}
	for _, signature := range opened.Sigs {
		bytes, err := strictBase64.DecodeString(signature.Base64)
		if err != nil {
			return nil, err
		}
		if len(bytes) == 4+ed25519.SignatureSize {
			found.Signer = signature.Name
			continue
		}
		found.Cosigners[signature.Name] = binary.BigEndian.Uint64(bytes[4:])
		institutions[strings.Split(signature.Name, "/")[0]] = true
	}
	if found.Signer == "" || len(institutions) < 2 {
		return nil, errors.New("the primary and two institutions have not signed a checkpoint")
	}
	return &found, nil
}

// tied is a note or a frame, with the hashes that lead to the last checkpoint.
type tied struct {
	bytes []byte
	path  []tlog.Hash
}

func readTied(text, word string) ([]tied, error) {
	var all []tied
	for _, line := range strings.Split(text, "\n") {
		words := strings.Split(line, " ")
		if words[0] != word || len(words) < 2 {
			continue
		}
		bytes, err := strictBase64.DecodeString(words[1])
		if err != nil {
			return nil, err
		}
		one := tied{bytes: bytes}
		for _, encoded := range words[2:] {
			hash, err := tlog.ParseHash(encoded)
			if err != nil {
				return nil, err
			}
			one.path = append(one.path, hash)
		}
		all = append(all, one)
	}
	if len(all) == 0 {
		return nil, errors.New("the proof has no " + word)
	}
	return all, nil
}

type proof struct {
	Checkpoints []*checkpoint `json:"checkpoints"`
	Records     []int64       `json:"records"`
}

func checkText(text string, keys note.Verifiers) (*proof, error) {
	if !strings.HasPrefix(text, "kembar-proof/v1\n") {
		return nil, errors.New("this is no proof")
	}
	notes, err := readTied(text, "checkpoint")
	if err != nil {
		return nil, err
	}
	var found proof
	for _, one := range notes {
		opened, err := openCheckpoint(one.bytes, keys)
		if err != nil {
			return nil, err
		}
		found.Checkpoints = append(found.Checkpoints, opened)
	}
	last := found.Checkpoints[len(notes)-1]
	for i, older := range found.Checkpoints {
		if err := tlog.CheckTree(notes[i].path, last.Size, last.Root, older.Size, older.Root); err != nil {
			return nil, fmt.Errorf("checkpoint %d: %w", older.Size, err)
		}
	}
	records, err := readTied(text, "record")
	if err != nil {
		return nil, err
	}
	for _, one := range records {
		if len(one.bytes) < 9 {
			return nil, errors.New("a frame is too short")
		}
		index := int64(binary.LittleEndian.Uint64(one.bytes[1:]))
		if err := tlog.CheckRecord(one.path, last.Size, last.Root, index-1, tlog.RecordHash(one.bytes)); err != nil {
			return nil, fmt.Errorf("record %d: %w", index, err)
		}
		found.Records = append(found.Records, index)
	}
	return &found, nil
}

func check(arguments []string) (interface{}, error) {
	if len(arguments) != 3 {
		return nil, errors.New("usage: verifier KEYS checkpoint|proof|text FILE")
	}
	keys, err := readKeys(arguments[0])
	if err != nil {
		return nil, err
	}
	file, err := os.ReadFile(arguments[2])
	if err != nil {
		return nil, err
	}
	switch arguments[1] {
	case "checkpoint":
		return openCheckpoint(file, keys)
	case "text":
		return checkText(string(file), keys)
	case "proof":
		opened, err := note.Open(file, keys)
		if err != nil {
			return nil, err
		}
		return checkText(opened.Text, keys)
	}
	return nil, errors.New("unknown word " + arguments[1])
}

func main() {
	found, err := check(os.Args[1:])
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(found)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}
